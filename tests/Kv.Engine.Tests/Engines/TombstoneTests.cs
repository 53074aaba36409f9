using Kv.Engine.RocksDb;

namespace Kv.Engine.Tests.Engines;

public sealed class TombstoneTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("kv-engine-").FullName;
    private RocksDbEngine _engine;

    public TombstoneTests()
    {
        OptionalTool.Require(RocksDbLibrary.TryLoad(out string? reason), reason);
        _engine = Open();
    }

    public void Dispose()
    {
        _engine.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    [Theory]
    [InlineData(20_000, 50, false)]
    [InlineData(100_000, 5, false)]
    [InlineData(100_000, 5, true)]
    [Sweep(QuickRows = 1)]
    public void MostKeysAreDeletedOneByOne_TheirSpaceComesBackWithoutFurtherWrites(
        int count, int keptEvery, bool restarts)
    {
        Fill(count);
        ulong before = _engine.EstimateBytes(ColumnFamily.Data, Key(0), Key(count));

        Delete(count, keptEvery);
        if (restarts)
        {
            _engine.Dispose();
            _engine = Open();
        }

        Wait.Until(() =>
        {
            _engine.Tuner.Step(freeBytes: 0);
            return _engine.EstimateBytes(ColumnFamily.Data, Key(0), Key(count)) < 2 * before / (ulong)keptEvery;
        });
        Assert.NotNull(_engine.Get(ColumnFamily.Data, Key(50)));
    }

    /// <summary>They are too scattered for gaps, and too few to be compacted for their space.</summary>
    [Fact]
    public void ScatteredTombstones_AreCompactedOnceScansHavePaidForIt()
    {
        Fill(5_000);
        Delete(5_000, keptEvery: 10);
        Assert.Equal(4_500, SkippedByAScan());

        Wait.Until(() =>
        {
            // Steady writes keep the tuner from compacting level 0 for the reads alone.
            Delete(20, keptEvery: 10, ColumnFamily.Meta);
            _engine.Tuner.Step(freeBytes: 1L << 40);
            return SkippedByAScan() == 0;
        });
    }

    [Fact]
    public void TombstonesAfterLiveRows_AreFoundBySampledScans_AndThenCountedByAll()
    {
        Fill(1_000);
        for (int i = 0; i < SkipCosts.WalksAfterSkips; i++)
        {
            Assert.Equal(0, SkippedByAScan());
        }

        Delete(1_000, keptEvery: 10, first: 100);
        long[] counts = [.. Enumerable.Range(0, 4 * SkipCosts.WalksPerSample).Select(_ => SkippedByAScan())];

        Assert.Equal(0, counts[0]);
        Assert.All(counts[(2 * SkipCosts.WalksPerSample)..], static count => Assert.Equal(810, count));
    }

    [Fact]
    public void BlocksOfDeletedTables_LeaveTheCache()
    {
        Fill(50_000);
        SkippedByAScan();
        Assert.True(RocksDbNumbers.Read(_engine).CacheBytes > 4 << 20);

        Delete(50_000, keptEvery: 50);

        Wait.Until(() =>
        {
            _engine.Tuner.Step(freeBytes: 0);
            return RocksDbNumbers.Read(_engine).CacheBytes < 1 << 20;
        });
    }

    private static byte[] Key(int i) => System.Text.Encoding.ASCII.GetBytes($"k{i:D6}");

    private RocksDbEngine Open() => RocksDbEngine.Open(new() { Folder = _folder, CreateIfMissing = true });

    private long SkippedByAScan()
    {
        using IEngineIterator rows = _engine.Open("k", "l");
        rows.SeekToFirst();
        while (rows.Valid)
        {
            rows.Next();
        }

        return rows.SkippedCount;
    }

    private void Fill(int count)
    {
        var random = new Random(1);
        byte[] value = new byte[100];
        using IEngineBatch batch = _engine.NewBatch();
        for (int i = 0; i < count; i++)
        {
            random.NextBytes(value);
            batch.Put(ColumnFamily.Data, Key(i), value);
        }

        _engine.Write(batch, sync: false);
        _engine.Flush();
    }

    private void Delete(int count, int keptEvery, ColumnFamily family = ColumnFamily.Data, int first = 0)
    {
        using IEngineBatch batch = _engine.NewBatch();
        foreach (int i in Enumerable.Range(0, count).Where(i => i >= first && i % keptEvery != 0))
        {
            batch.Delete(family, Key(i));
        }

        _engine.Write(batch, sync: false);
    }
}
