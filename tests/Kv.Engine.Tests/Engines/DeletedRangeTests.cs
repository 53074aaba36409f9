using Kv.Engine.RocksDb;

namespace Kv.Engine.Tests.Engines;

public sealed class DeletedRangeTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("kv-deleted-");

    private long TableBytes => _folder.EnumerateFiles("*.sst").Sum(file => file.Exists ? file.Length : 0);

    public void Dispose() => _folder.Delete(recursive: true);

    /// <summary>The outcomes of idempotency keys are deleted as a range of aux.</summary>
    [Fact]
    public async Task RangeOfAux_GivesItsSpaceBack_WithoutFurtherWrites()
    {
        using RocksDbEngine engine =
            RocksDbEngine.Open(new() { Folder = _folder.FullName, CreateIfMissing = true, ReclaimBytesMin = 1 });
        using IEngineBatch batch = engine.NewBatch();
        byte[] value = new byte[10_000];
        for (byte key = 0; key < 100; key++)
        {
            new Random(key).NextBytes(value);
            batch.Put(ColumnFamily.Aux, [key], value);
        }

        engine.Write(batch, sync: false);
        engine.Flush();
        Assert.True(TableBytes > 1_000_000);

        batch.Clear();
        batch.DeleteRange(ColumnFamily.Aux, [0], [100]);
        engine.Write(batch, sync: false);

        await Wait.UntilAsync(() => TableBytes < 10_000);
    }

    [Fact]
    public void Range_WaitsWhileItsNeighboursWouldFillTheDisk()
    {
        long freeBytes = 400_000;
        int lookCount = 0;
        using RocksDbEngine engine = RocksDbEngine.Open(new()
        {
            Folder = _folder.FullName,
            CreateIfMissing = true,
            ReclaimBytesMin = 1,
            FreeBytes = _ =>
            {
                Interlocked.Increment(ref lookCount);
                return Volatile.Read(ref freeBytes);
            },
        });
        using IEngineBatch batch = engine.NewBatch();
        byte[] value = new byte[10_000];
        for (byte key = 0; key < 100; key++)
        {
            new Random(key).NextBytes(value);
            batch.Put(ColumnFamily.Data, [key], value);
        }

        engine.Write(batch, sync: false);
        engine.Flush();
        batch.Clear();
        batch.DeleteRange(ColumnFamily.Data, [0], [50]);
        engine.Write(batch, sync: false);

        StepUntil(() => Volatile.Read(ref lookCount) >= 3);
        Assert.True(TableBytes > 1_000_000);
        Volatile.Write(ref freeBytes, 600_000);
        StepUntil(() => TableBytes < 600_000);

        void StepUntil(Func<bool> holds) => Wait.Until(() =>
        {
            engine.Tuner.Step(freeBytes);
            return holds();
        });
    }

    [Fact]
    public async Task TombstonesOfASmallAux_AreDropped_BeforeLevel0IsFull()
    {
        using RocksDbEngine engine = Open();
        for (int flush = 0; flush < 2; flush++)
        {
            using IEngineBatch batch = engine.NewBatch();
            for (int key = 0; key < 5_000; key++)
            {
                batch.Delete(ColumnFamily.Aux, Bytes.Of($"intent/{key}"));
            }

            engine.Write(batch, sync: false);
            engine.Flush();
        }

        engine.Tuner.Step(freeBytes: 16 << 20);

        await Wait.UntilAsync(() => TableBytes < 10_000);
    }

    [Theory]
    [InlineData(10, false)]
    [InlineData(10, true)]
    [InlineData(100, true)]
    [InlineData(6_000, false)]
    [InlineData(6_000, true)]
    [Sweep(QuickRows = 1)]
    public void SmallRanges_GiveTheirSpaceBack_AlsoAfterARestart(int tenantCount, bool restarts)
    {
        RocksDbEngine engine = Open();
        try
        {
            FillAndDeleteNineOfTen(engine, tenantCount);
            if (restarts)
            {
                engine.Dispose();
                engine = Open();
            }

            Wait.Until(() =>
            {
                engine.Tuner.Step(freeBytes: 0);
                return TableBytes < 1_200_000;
            });
            Assert.Equal(600, engine.Walk().Count);
        }
        finally
        {
            engine.Dispose();
        }
    }

    /// <summary>Releases up to 0.5.0 left any number of nested range tombstones in the WAL.</summary>
    [Fact]
    public void NestedRanges_InAnOldWal_AreReplayedInSmallParts()
    {
        long FileNumber() => _folder.EnumerateFiles("*.log").Max(log => long.Parse(log.Name[..^4], provider: null));
        using (RocksDbEngine old = Open())
        {
            using (DatabaseHandle.Use use = old.Database.Enter())
            {
                use.SetOptions(ColumnFamily.Data, ("memtable_max_range_deletions", 0));
            }

            for (int i = 0; i < 1_000; i++)
            {
                using IEngineBatch batch = old.NewBatch();
                batch.Put(ColumnFamily.Data, Bytes.Of($"k{i:D4}"), []);
                batch.DeleteRange(ColumnFamily.Data, "k"u8, Bytes.Of($"k{i:D4}"));
                old.Write(batch, sync: false);
            }
        }

        long before = FileNumber();
        using RocksDbEngine engine = Open();

        // Each part becomes a table, which takes a file number.
        Assert.InRange(FileNumber() - before, 14, 40);
        Assert.Equal(["k0999="], engine.Walk());
    }

    [Fact]
    public void DeadRanges_BeyondTheirBound_KeepTheirSum()
    {
        var ranges = new DeadRanges();
        for (int i = 0; i < 3 * DeadRanges.RangesMax; i++)
        {
            ranges.Add(new DeadRange(Bytes.Of($"{i}/"), Bytes.Of($"{i}0"), Bytes: 10));
        }

        Assert.InRange(ranges.ToArray().Length, 2, DeadRanges.RangesMax);
        Assert.Equal(30 * DeadRanges.RangesMax, ranges.ToArray().Sum(static range => range.Bytes));
    }

    private static void FillAndDeleteNineOfTen(RocksDbEngine engine, int tenantCount)
    {
        using IEngineBatch batch = engine.NewBatch();
        var random = new Random(1);
        byte[] value = new byte[1_000];
        for (int row = 0; row < 6_000; row++)
        {
            random.NextBytes(value);
            batch.Put(ColumnFamily.Data, Bytes.Of($"t{row % tenantCount:D4}/{row}"), value);
        }

        engine.Write(batch, sync: false);
        engine.Flush();
        batch.Clear();
        foreach (int tenant in Enumerable.Range(0, tenantCount).Where(static tenant => tenant % 10 != 5))
        {
            batch.DeleteRange(ColumnFamily.Data, Bytes.Of($"t{tenant:D4}/"), Bytes.Of($"t{tenant:D4}0"));
        }

        engine.Write(batch, sync: false);
    }

    private RocksDbEngine Open() => RocksDbEngine.Open(new() { Folder = _folder.FullName, CreateIfMissing = true });
}
