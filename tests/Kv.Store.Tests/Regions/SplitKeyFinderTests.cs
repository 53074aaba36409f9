// Owns the keys that a region is cut at, over both engines, for keys as people have them.
using System.Globalization;
using System.Text;
using Kv.Base;
using Kv.Engine;
using Kv.Engine.Memory;
using Kv.Engine.RocksDb;
using Kv.Protocol;
using Kv.Store.Changes;
using Kv.Testing.Files;

namespace Kv.Store.Tests.Regions;

public sealed class SplitKeyFinderTests : IDisposable
{
    private const int Rows = 8_000;

    private static readonly RegionDescriptor Region = new(
        new RegionId(2), [2], [3], Epoch.First, [new PeerDescriptor(new PeerId(1), new StoreId(1), default)]);

    private readonly string _folder = Directory.CreateTempSubdirectory("kv-split-").FullName;

    public static TheoryData<string, int, int> Cases()
    {
        // 2 KiB a row is walked, 4 KiB is too large for it.
        var cases = new TheoryData<string, int, int>();
        foreach (string shape in (string[])["number", "long", "tables", "one-table", "random", "paths"])
        {
            cases.Add(shape, 2_048, 1);
            cases.Add(shape, 4_096, 1);
            cases.Add(shape, 4_096, 7);
        }

        return cases;
    }

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [MemberData(nameof(Cases))]
    [Sweep(QuickRows = 1)]
    public void PartsAreEven_WhateverTheKeysLookLike(string shape, int valueBytes, int count)
    {
        foreach (bool inMemory in (bool[])[true, false])
        {
            using IEngine engine = Open(inMemory);
            string[] keys = Fill(engine, shape, valueBytes);
            string[] chosen = [.. SplitKeyFinder.Find(engine, Region, count).Select(Encoding.UTF8.GetString)];
            Assert.Equal(count, chosen.Length);
            int[] cuts =
                [0, .. chosen.Select(bound => keys.Count(key => string.CompareOrdinal(key, bound) < 0)), Rows];
            Assert.All(chosen.Zip(cuts.Skip(1)), cut => Assert.Equal(
                keys[cut.Second][..(keys[cut.Second].AsSpan().CommonPrefixLength(keys[cut.Second - 1]) + 1)],
                cut.First));
            Assert.All(cuts.Skip(1).Zip(cuts), part => Assert.InRange(
                part.First - part.Second, Rows / (count + 1) * 3 / 5, Rows / (count + 1) * 7 / 5));
        }
    }

    /// <summary>More keys than are kept while they are counted, and hardly any of them on disk.</summary>
    [Fact]
    public void ManySmallRowsInMemory_PartsAreEven()
    {
        const int Keys = 70_000;
        using IEngine engine = Open(inMemory: false);
        using (IEngineBatch batch = engine.NewBatch())
        {
            for (int i = 0; i < Keys; i++)
            {
                batch.Put(ColumnFamily.Data, Encoding.UTF8.GetBytes($"\u0002users/{i:D8}"), new byte[60]);
            }

            engine.Write(batch, sync: false);
        }

        int[] cuts = [.. SplitKeyFinder.Find(engine, Region, 3).Select(static key => int.Parse(
            Encoding.UTF8.GetString(key)[^8..], CultureInfo.InvariantCulture))];
        Assert.Equal(3, cuts.Length);
        Assert.All(Enumerable.Range(0, 3), part => Assert.InRange(
            cuts[part], (Keys / 4 * (part + 1)) - 100, (Keys / 4 * (part + 1)) + 100));
    }

    [Theory]
    [InlineData(0, 3, 0)]
    [InlineData(1, 3, 0)]
    [InlineData(3, 3, 2)]
    [InlineData(4, 3, 3)]
    public void FewKeys_EachPartHasOne(int keys, int count, int found)
    {
        using IEngine engine = Open(inMemory: true);
        using (IEngineBatch batch = engine.NewBatch())
        {
            for (int i = 0; i < keys; i++)
            {
                batch.Put(ColumnFamily.Data, [2, (byte)i], new byte[i == 0 ? 1_000 : 1]);
            }

            engine.Write(batch, sync: false);
        }

        Assert.Equal(found, SplitKeyFinder.Find(engine, Region, count).Count);
        Assert.Equal(found, SplitKeyFinder.Bisect(engine, Region, count).Count);
    }

    private static string KeyOf(string shape, int i, DeterministicRandom random) => "\u0002" + shape switch
    {
        "number" => $"{i:D8}",
        "long" => $"production/customers/europe/accounts/{i:D16}",
        "tables" => $"{(i % 2 == 0 ? "a" : "zebra/stripes")}/{i:D12}",
        "one-table" => i == 0 ? "a" : i == 1 ? "zz" : $"events/2026-12/{i:D12}",
        "paths" => $"home/{(i % 3 == 0 ? "ann" : "robert")}/documents and pictures/{i % 40:D4}/{i:D8}.txt",
        _ => random.NextUInt64().ToString("x16", CultureInfo.InvariantCulture),
    };

    private IEngine Open(bool inMemory) => inMemory
        ? MemoryEngine.Open(new MemoryEngineDisk(new MemoryFileSystem()))
        : RocksDbEngine.Open(new RocksDbEngineOptions { Folder = _folder, CreateIfMissing = true });

    /// <summary>The keys in their order.</summary>
    private static string[] Fill(IEngine engine, string shape, int valueBytes)
    {
        var random = new DeterministicRandom(7);
        string[] keys = [.. Enumerable.Range(0, Rows).Select(i => KeyOf(shape, i, random))];
        byte[] value = new byte[valueBytes];
        foreach (string[] some in keys.Chunk(500))
        {
            using IEngineBatch batch = engine.NewBatch();
            foreach (string key in some)
            {
                random.Fill(value);
                batch.Put(ColumnFamily.Data, Encoding.UTF8.GetBytes(key), value);
            }

            engine.Write(batch, sync: false);
        }

        engine.Flush();
        Array.Sort(keys, StringComparer.Ordinal);
        return keys;
    }
}
