using Kv.Engine.RocksDb;

namespace Kv.Engine.Tests.Engines;

public sealed class BacklogTests : IDisposable
{
    private const long Mebi = 1 << 20;

    private readonly string _folder = Directory.CreateTempSubdirectory("kv-backlog-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData(20, 32_768, 128, 0, BacklogCause.None)]
    [InlineData(26, 0, 0, 500, BacklogCause.Level0)]
    [InlineData(32, 0, 0, 1_000, BacklogCause.Level0)]
    [InlineData(21, 81_920, 0, 500, BacklogCause.CompactionDebt)]
    [InlineData(27, 0, 176, 750, BacklogCause.Memtables)]
    [InlineData(500, 0, 0, 1_000, BacklogCause.Level0)]
    public void Pressure_IsThatOfTheWorstCause(
        long level0Files, long debtMebi, long memtableMebi, int pressure, BacklogCause cause)
    {
        var options = new RocksDbEngineOptions { Folder = _folder, DataWriteBufferBytesMax = 64 * Mebi };
        var shape = LevelShape.For(options, dataBytes: 20_000 * Mebi);

        Assert.Equal(
            new EngineBacklog(pressure, cause),
            BacklogMeter.Judge(options, shape, level0Files, debtMebi * Mebi, memtableMebi * Mebi));
    }

    [Fact]
    public async Task Level0Grows_PressureRisesBeforeRocksDbDelaysAWrite_AndFallsWithTheCompaction()
    {
        using var engine = RocksDbEngine.Open(new RocksDbEngineOptions { Folder = _folder, CreateIfMissing = true });
        SetCompactions(engine, areOn: false);
        var pressures = new List<int>();
        for (int files = 0; files <= 32; files++)
        {
            using IEngineBatch batch = engine.NewBatch();
            batch.Put(ColumnFamily.Data, "k"u8, new byte[512 * 1024]);
            engine.Write(batch, sync: false);
            pressures.Add(engine.Backlog.Pressure);
            engine.Flush();
        }

        Assert.Equal((0, 52, 1_000), (pressures[13], pressures[14], pressures[32]));
        Assert.Equal(BacklogCause.Level0, engine.Backlog.Cause);

        SetCompactions(engine, areOn: true);
        await Wait.UntilAsync(() => engine.Property(ColumnFamily.Data, "rocksdb.num-files-at-level0") == "0");
        engine.Tuner.Step(freeBytes: long.MaxValue);
        Assert.Equal(EngineBacklog.None, engine.Backlog);
    }

    /// <summary>Regions that grow evenly split at the same time, and each split makes the engine durable.</summary>
    [Fact]
    public void ManySplitsDuringALongCompaction_DoNotFillLevel0()
    {
        using var engine = RocksDbEngine.Open(
            new RocksDbEngineOptions { Folder = _folder, CreateIfMissing = true, MaySkipWal = true });
        SetCompactions(engine, areOn: false);
        Assert.NotNull(engine.TrySkipWal(bytesPerSecond: 1L << 40));

        for (int split = 0; split < 50; split++)
        {
            using IEngineBatch batch = engine.NewBatch();
            batch.Put(ColumnFamily.Data, "k"u8, new byte[16]);
            engine.Write(batch, sync: false);
            engine.MakeDurable();
            engine.Tuner.Step(freeBytes: long.MaxValue);
            if (engine.TrySkipWal(bytesPerSecond: 1L << 40) is null)
            {
                engine.SyncWal();
            }
        }

        Assert.False(engine.SkipsWal);
        Assert.InRange(engine.Backlog.Pressure, 333, 500);
    }

    private static void SetCompactions(RocksDbEngine engine, bool areOn)
    {
        using DatabaseHandle.Use use = engine.Database.Enter();
        use.SetOptions(ColumnFamily.Data, ("disable_auto_compactions", areOn ? 0 : 1));
    }
}
