using System.Globalization;
using System.Text;
using Kv.Base;
using Kv.Engine;
using Kv.Engine.Memory;
using Kv.Engine.RocksDb;
using Kv.Protocol;
using Kv.Store.Regions;
using Kv.Testing.Files;

namespace Kv.Store.Tests.Regions;

public sealed class KeyEstimateTests : IDisposable
{
    private static readonly RegionDescriptor Region = new(
        new RegionId(2), "a"u8.ToArray(), "z"u8.ToArray(), Epoch.First,
        [new PeerDescriptor(new PeerId(1), new StoreId(1), default)]);

    private readonly string _folder = Directory.CreateTempSubdirectory("kv-keys-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData(true, 0)]
    [InlineData(true, 1)]
    [InlineData(true, 2_000)]
    [InlineData(false, 0)]
    [InlineData(false, 2_000)]
    public void SmallRegion_IsCounted(bool inMemory, int keys)
    {
        using IEngine engine = Open(inMemory);
        Put(engine, Enumerable.Range(0, keys).Select(static i => ($"key/{i:D8}", 20)));
        Put(engine, [("A", 1), ("z", 1), ("zz", 1)]);
        Assert.Equal((ulong)keys, Estimate(engine));
    }

    /// <summary>Long and short rows lie apart, and all keys share their first letters.</summary>
    [Theory]
    [InlineData(true, false)]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [Sweep(QuickRows = 1)]
    public void LargeRegion_IsEstimatedFromPartsOfIt(bool inMemory, bool isFlushed)
    {
        using IEngine engine = Open(inMemory);
        Put(engine, Enumerable.Range(0, 60_000).Select(static i => (
            string.Create(CultureInfo.InvariantCulture, $"customers/{i:D8}"), i < 30_000 ? 20 : 200)));
        if (isFlushed)
        {
            engine.Flush();
        }

        Assert.InRange(Estimate(engine), 40_000UL, 90_000UL);
    }

    /// <summary>A few long rows take nearly all bytes of the region, and most keys nearly none.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void LongRowsBesideManyShortOnes_AreNotTakenForMore(bool inMemory)
    {
        using IEngine engine = Open(inMemory);
        Put(engine, Enumerable.Range(0, 4_000).Select(static i => ($"blob/{i:D8}", 4_096)));
        Put(engine, Enumerable.Range(0, 5_000).Select(static i => ($"key/{i:D8}", 5)));
        engine.Flush();
        Assert.InRange(Estimate(engine), 4_000UL, 18_000UL);
    }

    private IEngine Open(bool inMemory) => inMemory
        ? MemoryEngine.Open(new MemoryEngineDisk(new MemoryFileSystem()))
        : RocksDbEngine.Open(new RocksDbEngineOptions { Folder = _folder, CreateIfMissing = true });

    private static void Put(IEngine engine, IEnumerable<(string Key, int ValueBytes)> rows)
    {
        var random = new DeterministicRandom(1);
        using IEngineBatch batch = engine.NewBatch();
        foreach ((string key, int valueBytes) in rows)
        {
            byte[] value = new byte[valueBytes];
            random.Fill(value);
            batch.Put(ColumnFamily.Data, Encoding.UTF8.GetBytes(key), value);
        }

        engine.Write(batch, sync: false);
    }

    private static ulong Estimate(IEngine engine) => KeyEstimate.Of(
        engine, Region, engine.EstimateBytes(ColumnFamily.Data, Region.Start, Region.End));
}
