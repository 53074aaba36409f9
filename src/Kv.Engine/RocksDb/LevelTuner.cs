// Owns the options that change while the engine is open: the data family's shape and the indexes follow the size, and
// level 0 is compacted early when reads dominate or a large store comes to rest (decision 0027).
// Its thread also measures the backlog, and collects blob files and deleted keys.
// Invariant: speed and free space depend on it, but no data does. A step that fails is reported and tried again.
using Kv.Engine.Files;

namespace Kv.Engine.RocksDb;

internal sealed class LevelTuner : IDisposable
{
    private const int ReadsPerWriteMin = 4;

    /// <summary>From this ratio on, a flushed memtable stays nearly empty.</summary>
    private const int ReadsPerWriteToFlush = 100;

    private const long FlushBytesMin = 1 << 20;

    /// <summary>Each look of a read into a file of level 0 pays for compacting so many bytes.</summary>
    private const int BytesPerLook = 512;

    /// <summary>Free space, in sizes of the compaction: one that fills the disk would stop the store.</summary>
    internal const int FreeTimesMin = 4;

    /// <summary>A store rests once it has taken under a hundredth of a memtable in so many steps in a row.</summary>
    private const int RestingSteps = 3;

    /// <summary>Fewer files are not worth rewriting the level below without a reader.</summary>
    private const int RestingFilesMin = 4;

    private readonly DatabaseHandle _database;
    private readonly RocksDbEngineOptions _options;
    private readonly SpaceReclaimer _reclaimer;
    private readonly BacklogMeter _backlog;
    private readonly Func<bool> _hasFailed;
    private readonly ManualResetEventSlim _closed = new(initialState: false, spinCount: 0);
    private readonly Thread _thread;
    private readonly TwoLevelIndexes _indexes;
    private readonly AuxLevels _auxLevels;
    private (string Family, LevelShape Shape) _applied;
    private (long Reads, long Writes) _counted;
    private long _looks;
    private long _countedBytes;
    private int _quietSteps;
    private bool _compacts;

    // Written by the tuner's thread, read by any.
    private long _dataBytes;

    public LevelTuner(
        DatabaseHandle database, RocksDbEngineOptions options, SpaceReclaimer reclaimer, BacklogMeter backlog,
        Func<bool> hasFailed)
    {
        _database = database;
        _options = options;
        _reclaimer = reclaimer;
        _backlog = backlog;
        _indexes = new TwoLevelIndexes(database.Options.CacheBytes);
        _auxLevels = new AuxLevels(LevelShape.For(options, dataBytes: 0).Level0Files);
        _hasFailed = hasFailed;
        _dataBytes = database.Options.OpenedTableBytes;
        _applied = (database.NameOf(ColumnFamily.Data), database.Options.DataShape);
        _thread = new Thread(Run) { Name = "kv-tune", IsBackground = true };
        _thread.Start();
    }

    /// <summary>The shape for the present size. Any thread may read it.</summary>
    public LevelShape Shape => LevelShape.For(_options, Volatile.Read(ref _dataBytes));

    /// <summary>The page cache holds about four times as much as the block cache. Any thread may read it.</summary>
    public bool ExceedsMemory => Volatile.Read(ref _dataBytes) > 4 * _database.Options.CacheBytes;

    public void Dispose()
    {
        _closed.Set();
        _thread.Join();
        _closed.Dispose();
    }

    /// <summary>Adapts to the load since the last step.</summary>
    internal void Step(long freeBytes)
    {
        Run("measure_backlog", use => _backlog.Measure(use, Shape));
        Run("measure_backlog", _backlog.MeasureLevel0Compaction);
        Run("shape_levels", use => ShapeLevels(use, freeBytes));
        Run("shape_levels", _auxLevels.Step);
        Run("partition_indexes", _indexes.Step);
        Run("collect_blobs", use => _database.State.Blobs.Step(use, freeBytes, _reclaimer));
        Run("find_deleted_keys", use => _database.State.DeletedData.Step(use, _reclaimer));
        Run("find_deleted_keys", use => _database.State.DeletedAux.Step(use, _reclaimer));
        long besideBytes = Shape.MemtableBytes + Math.Min(_dataBytes, 2 * Shape.BaseLevelBytes);
        Run("find_deleted_keys", use => _database.State.Skips.Step(use, besideBytes, freeBytes, _reclaimer));
        _database.State.Gaps.Step();
    }

    private void Run(string name, Action<DatabaseHandle.Use> step) => _options.Maintenance.TryRun(name, () =>
    {
        if (!_hasFailed())
        {
            using DatabaseHandle.Use use = _database.Enter();
            step(use);
        }
    });

    private void ShapeLevels(DatabaseHandle.Use use, long freeBytes)
    {
        (long reads, long writes) = _counted;
        _counted = (_database.State.Load.Reads, _database.State.Load.Writes);
        (reads, writes) = (_counted.Reads - reads, _counted.Writes - writes);
        bool rests = IsResting();
        if (reads == 0 && writes == 0 && !_compacts && !rests)
        {
            return;
        }

        long dataBytes = use.Number("rocksdb.estimate-live-data-size");
        Volatile.Write(ref _dataBytes, dataBytes);
        LevelShape shape = Shape;
        long files = use.Number("rocksdb.num-files-at-level0");
        bool flushes = reads > ReadsPerWriteToFlush * writes
            && use.Number("rocksdb.cur-size-active-mem-table") > FlushBytesMin;
        long runs = files + (flushes ? 1 : 0);
        _looks = runs == 0 || reads < ReadsPerWriteMin * writes ? 0 : _looks + (reads * runs);
        long bytes = (runs * shape.MemtableBytes) + Math.Min(dataBytes, shape.BaseLevelBytes);
        bool isWorthIt = _looks * BytesPerLook > bytes || (rests && files >= RestingFilesMin);
        _compacts = isWorthIt && freeBytes > FreeTimesMin * bytes;
        if (_compacts && flushes)
        {
            use.Flush();
        }

        Apply(use, _compacts ? shape with { Level0Files = 1 } : shape);
    }

    /// <summary>Beyond memory, each file of level 0 costs every scan a read from the disk.</summary>
    private bool IsResting()
    {
        long writtenBytes = _database.State.Load.WrittenBytes - _countedBytes;
        _countedBytes += writtenBytes;
        _quietSteps = writtenBytes < Shape.MemtableBytes / 100 ? Math.Min(_quietSteps + 1, RestingSteps) : 0;
        return _quietSteps == RestingSteps && ExceedsMemory;
    }

    private void Run()
    {
        var files = new PosixFileSystem();
        while (!_closed.Wait(_options.TuneInterval))
        {
            // Without the free space, no step starts work that needs some.
            long freeBytes = 0;
            _options.Maintenance.TryRun("measure_free_space", () => freeBytes = files.FreeBytes(_database.Folder));
            Step(freeBytes);
        }
    }

    private void Apply(DatabaseHandle.Use use, LevelShape shape)
    {
        // A family that TableDrop has re-created has another name, and the options of the start.
        (string, LevelShape) wanted = (use.Database.NameOf(ColumnFamily.Data), shape);
        if (wanted != _applied)
        {
            use.SetOptions(
                ColumnFamily.Data,
                ("write_buffer_size", shape.MemtableBytes),
                ("level0_file_num_compaction_trigger", shape.Level0Files),
                ("level0_slowdown_writes_trigger", shape.Level0SlowdownFiles),
                ("max_bytes_for_level_base", shape.BaseLevelBytes));
            _applied = wanted;
        }
    }
}
