using System.Globalization;
using Kv.Engine.RocksDb;

namespace Kv.Engine.Tests.Engines;

public sealed class LevelTunerTests : IDisposable
{
    private const long Mebi = 1 << 20;

    private readonly string _folder = Directory.CreateTempSubdirectory("kv-tuner-").FullName;
    private RocksDbEngine _engine;

    public LevelTunerTests() => _engine = Open();

    private RocksDbEngine Open(long cacheBytes = 0) => RocksDbEngine.Open(new RocksDbEngineOptions
    {
        BlockCacheBytes = cacheBytes,
        Folder = _folder,
        CreateIfMissing = true,
        DataWriteBufferBytes = 2 * Mebi,
        DataWriteBufferBytesMax = 4 * Mebi,
        Compression = RocksDbCompression.None,
    });

    private long Level0Files => Number("rocksdb.num-files-at-level0");

    public void Dispose()
    {
        _engine.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    [Theory]
    [InlineData(0, 8, 8, 128)]
    [InlineData(64, 8, 8, 128)]
    [InlineData(200, 32, 8, 256)]
    [InlineData(512, 64, 8, 512)]
    [InlineData(20_000, 64, 16, 1_024)]
    public void Shape_FollowsTheData(long dataMebi, long memtableMebi, int files, long baseMebi)
    {
        var options = new RocksDbEngineOptions { Folder = _folder, DataWriteBufferBytesMax = 64 * Mebi };

        Assert.Equal(
            new LevelShape(memtableMebi * Mebi, files, Level0SlowdownFiles: 34, baseMebi * Mebi),
            LevelShape.For(options, dataMebi * Mebi));
    }

    [Fact]
    public void Level0CompactionBytes_CountLevel0AndTheBaseLevel()
    {
        string path = Path.Combine(_folder, "base.table");
        using (IEngineTableWriter table = _engine.NewTableWriter(path))
        {
            byte[] value = new byte[5 * Mebi];
            new Random(1).NextBytes(value);
            table.Put("key"u8, value);
            table.Finish();
        }

        _engine.IngestTable(ColumnFamily.Data, path);
        Write(rows: 3_000);
        _engine.Flush();

        _engine.Tuner.Step(freeBytes: long.MaxValue);

        Assert.Equal((1, 8 * Mebi), (Level0Files, _engine.Level0CompactionBytes));
    }

    [Fact]
    public void DataGrows_TheOpenEngineGetsLargerMemtables()
    {
        Assert.Equal(2 * Mebi, Option("write_buffer_size"));
        Write(rows: 20_000);
        _engine.Flush();

        _engine.Tuner.Step(freeBytes: long.MaxValue);

        Assert.Equal(4 * Mebi, Option("write_buffer_size"));
    }

    [Fact]
    public void Restart_OpensWithTheShapeOfItsData()
    {
        Write(rows: 20_000);
        _engine.Flush();

        _engine.Dispose();
        _engine = Open();

        Assert.Equal(4 * Mebi, Option("write_buffer_size"));
    }

    [Theory]
    [InlineData(10_000, 0)]
    [InlineData(0, 1_000)]
    public async Task ReadsAlone_EmptyMemtableAndLevel0_ThenCompactionsAreLazyAgain(int gets, int scans)
    {
        FillLevel0();
        Read(gets, scans);

        _engine.Tuner.Step(freeBytes: long.MaxValue);

        Assert.Equal(0, Number("rocksdb.num-entries-active-mem-table"));
        await Wait.UntilAsync(() => Level0Files == 0);
        _engine.Tuner.Step(freeBytes: long.MaxValue);
        Assert.Equal(8, Option("level0_file_num_compaction_trigger"));
    }

    [Theory]
    [InlineData(100, 0, 1_000)]
    [InlineData(10_000, 5_000, 1_000)]
    [InlineData(10_000, 0, 20)]
    public void FewReadsManyWritesOrLittleSpace_LeaveLevel0Alone(int gets, int writes, long freeMebi)
    {
        FillLevel0();
        Write(writes, valueBytes: 1);
        Read(gets, scans: 0);

        _engine.Tuner.Step(freeMebi * Mebi);

        Assert.Equal((3, 8), (Level0Files, Option("level0_file_num_compaction_trigger")));
    }

    [Theory]
    [InlineData(1, 1)]
    [InlineData(64, 8)]
    public void WritesStop_OnlyAStoreBeyondMemoryCompactsLevel0WithoutReaders(long cacheMebi, long trigger)
    {
        Reopen(cacheMebi * Mebi);
        for (int i = 0; i < 4; i++)
        {
            Write(rows: 5_000);
            _engine.Flush();
        }

        _engine.Tuner.Step(freeBytes: long.MaxValue);
        Assert.Equal(8, Option("level0_file_num_compaction_trigger"));
        for (int step = 0; step < 3; step++)
        {
            _engine.Tuner.Step(freeBytes: long.MaxValue);
        }

        Assert.Equal(trigger, Option("level0_file_num_compaction_trigger"));
    }

    [Fact]
    public void IndexesOutgrowTheCache_NewTablesArePartitioned_WithoutARestart()
    {
        Reopen(cacheBytes: Mebi / 4);
        Write(rows: 10_000, valueBytes: 100);
        _engine.Flush();
        _engine.Tuner.Step(freeBytes: long.MaxValue);
        Write(rows: 80_000, valueBytes: 1);
        _engine.Flush();
        Assert.Equal(0, IndexPartitionCount());

        _engine.Tuner.Step(freeBytes: long.MaxValue);
        Write(rows: 10_000, valueBytes: 100);
        _engine.Flush();

        Assert.True(IndexPartitionCount() > 0);
        Assert.NotNull(_engine.Get(ColumnFamily.Data, BitConverter.GetBytes(9_999)));
    }

    [Fact]
    public void Estimate_OfASixteenthOfALargeMemtable_IsNotTheWholeMemtable()
    {
        Write(rows: 80_000, valueBytes: 500);

        Assert.InRange((long)_engine.EstimateBytes(ColumnFamily.Data, [0], [16]), 2 * Mebi, 16 * Mebi);
    }

    private void Reopen(long cacheBytes)
    {
        _engine.Dispose();
        _engine = Open(cacheBytes);
    }

    private long IndexPartitionCount()
    {
        using DatabaseHandle.Use use = _engine.Database.Enter();
        return TableSums.Of(use, ColumnFamily.Data).Number("# index partitions");
    }

    private void FillLevel0()
    {
        for (int i = 0; i < 4; i++)
        {
            _engine.Flush();
            Write(rows: 1_100);
        }

        _engine.Tuner.Step(freeBytes: long.MaxValue);
        Assert.Equal(3, Level0Files);
    }

    private void Write(int rows, int valueBytes = 1_024)
    {
        using IEngineBatch batch = _engine.NewBatch();
        for (int i = 0; i < rows; i++)
        {
            batch.Put(ColumnFamily.Data, BitConverter.GetBytes(i), new byte[valueBytes]);
        }

        _engine.Write(batch, sync: false);
    }

    private void Read(int gets, int scans)
    {
        for (int i = 0; i < gets; i++)
        {
            Assert.NotNull(_engine.Get(ColumnFamily.Data, BitConverter.GetBytes(i % 1_000)));
        }

        for (int i = 0; i < scans; i++)
        {
            using IEngineIterator rows = _engine.Iterate(ColumnFamily.Data, default, end: null);
            rows.SeekToFirst();
        }
    }

    private long Number(string name) =>
        long.Parse(_engine.Property(ColumnFamily.Data, name), CultureInfo.InvariantCulture);

    /// <summary>An option of the data family, as RocksDB has recorded it.</summary>
    private long Option(string name) => long.Parse(
        File.ReadLines(Directory.GetFiles(_folder, "OPTIONS-*").Max(StringComparer.Ordinal)!)
            .SkipWhile(line => line != "[CFOptions \"data\"]")
            .Select(line => line.Trim().Split('='))
            .First(pair => pair[0] == name)[1],
        CultureInfo.InvariantCulture);
}
