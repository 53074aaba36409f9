using Kv.Base;
using Kv.Engine.Memory;
using Kv.Testing.Files;

namespace Kv.Engine.Tests.Engines;

/// <summary>Reads are right wherever a thread pauses in the row cache or the gaps (Cache and Gap laws).</summary>
public sealed class ShortcutRaceTests
{
    [Fact]
    public async Task InterleavedReads_NeverReturnAnOlderValue()
    {
        for (ulong seed = 1; seed <= 30; seed++)
        {
            ShortcutCounts counts = await RunAsync(seed);
            Assert.True(
                counts is { CacheHits: > 0, GapsFromDeletes: > 0, GapsFromScans: > 0, GapsUsed: > 0 }, $"{counts}");
        }
    }

    [Fact]
    public async Task Run_DependsOnlyOnItsSeed() => Assert.Equal(await RunAsync(1), await RunAsync(1));

    private static async Task<ShortcutCounts> RunAsync(ulong seed)
    {
        using var harness = new MemoryHarness(new(RowCacheBytes: 144, GapEvery: 3));
        var random = new DeterministicRandom(seed);
        var world = new World(harness, random, seed);
        await new Interleaving(random, switchChance: seed % 2 == 0 ? 0.1 : 0.02).RunAsync(
            Repeat(80, () => world.Write(random.Next(2))),
            Repeat(80, () => world.Write(2 + random.Next(2))),
            Repeat(400, world.Get),
            Repeat(400, world.Get),
            Repeat(150, world.Scan));
        return ShortcutCounts.Of((MemoryEngine)harness.Engine);
    }

    private static Action Repeat(int count, Action step) => () =>
    {
        for (int i = 0; i < count; i++)
        {
            step();
        }
    };

    /// <summary>Each key has one writer at a time.</summary>
    private sealed class World(MemoryHarness harness, DeterministicRandom random, ulong seed)
    {
        private readonly IEngine _engine = harness.Engine;

        // For each key, the values of all writes that have begun, and the newest that was acknowledged or seen.
        private readonly List<string?>[] _values = [[null], [null], [null], [null]];
        private readonly int[] _known = new int[4];

        public void Write(int key)
        {
            int version = _values[key].Count;
            string? value = random.Chance(0.6) ? $"{key}.{version}".PadRight(random.Next(20, 60), '.') : null;
            _values[key].Add(value);
            using IEngineBatch batch = _engine.NewBatch();
            switch (value, IsRare: random.Chance(0.15))
            {
                case (null, IsRare: true):
                    batch.DeleteRange(ColumnFamily.Data, Key(key), Key(key + 1));
                    break;
                case (null, _):
                    batch.Delete(ColumnFamily.Data, Key(key));
                    break;
                case (_, IsRare: true):
                    Ingest(key, value);
                    break;
                default:
                    batch.Put(ColumnFamily.Data, Key(key), Bytes.Of(value));
                    break;
            }

            _engine.Write(batch, sync: false);
            _known[key] = version;

            // Rows are cached only while no write is in progress.
            Repeat(random.Next(8), Get)();
        }

        public void Get()
        {
            int key = random.Next(_known.Length);
            int oldest = _known[key];
            string? found = null;
            _engine.TryReadCached(ColumnFamily.Data, Key(key), 0, (value, _) => found = Bytes.Text(value));
            Check(key, oldest, found);
        }

        public void Scan()
        {
            int[] oldest = [.. _known];
            using IEngineSnapshot? snapshot = random.Chance(0.5) ? _engine.Snapshot() : null;
            IEngineReader reader = snapshot ?? (IEngineReader)_engine;
            List<string> rows = random.Chance(0.5) ? reader.Walk("k", "l") : reader.WalkBack("k", "l");
            for (int key = 0; key < oldest.Length; key++)
            {
                string? found = rows.Find(row => row.StartsWith($"k{key}=", StringComparison.Ordinal))?[3..];
                Check(key, oldest[key], found);
                if (snapshot?.Get(ColumnFamily.Data, Key(key)) is not null)
                {
                    Assert.True(found is not null, $"seed {seed}: a scan missed key {key} of its snapshot");
                }
            }
        }

        private static byte[] Key(int key) => Bytes.Of($"k{key}");

        private void Ingest(int key, string value)
        {
            string path = harness.NewPath("table");
            using (IEngineTableWriter table = _engine.NewTableWriter(path))
            {
                table.Put(Key(key), Bytes.Of(value));
                table.Finish();
            }

            _engine.IngestTable(ColumnFamily.Data, path);
        }

        private void Check(int key, int oldest, string? found)
        {
            int version = _values[key].IndexOf(found, oldest);
            Assert.True(version >= 0, $"seed {seed}: key {key} was {found ?? "absent"} after version {oldest}");
            _known[key] = Math.Max(_known[key], version);
        }
    }
}
