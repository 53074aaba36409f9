// Owns the engine's backlog as flow control sees it (decision 0044). Writers measure it as they write, and the tuner
// once a second, so that it also falls without writes. The tuner also measures the next compaction of level 0, for
// which the store keeps disk space. Thread-safe.
using System.Globalization;

namespace Kv.Engine.RocksDb;

internal sealed class BacklogMeter(RocksDbEngineOptions options)
{
    /// <summary>A measurement takes RocksDB's mutex a few times, so not every write makes one.</summary>
    private const long BytesPerMeasurement = 512 * 1024;

    /// <summary>RocksDB counts a full level 0 as debt about ten times, for each level below it.</summary>
    private const int DebtStartInBaseLevels = 32;

    private const int DebtLimitInBaseLevels = 128;

    private static readonly ColumnFamily[] Families = [ColumnFamily.Data, ColumnFamily.Aux, ColumnFamily.Meta];

    private volatile EngineBacklog _current = EngineBacklog.None;
    private long _unmeasuredBytes;
    private long _level0CompactionBytes;

    public EngineBacklog Current => _current;

    public long Level0CompactionBytes => Volatile.Read(ref _level0CompactionBytes);

    /// <summary>The backlog of an engine whose data family has this shape.</summary>
    public static EngineBacklog Judge(
        RocksDbEngineOptions options, LevelShape shape, long level0Files, long debtBytes, long memtableBytes)
    {
        // Level 0 keeps growing while it is compacted, so some files beyond the trigger are normal.
        int level0Start = shape.Level0Files + ((options.NewTablesMax - shape.Level0Files) / 5);

        // The lowest rate of flow control still adds files while a compaction runs, which may take minutes.
        int spareFiles = Math.Max(2, (options.NewTablesMax - 24) / 3);
        var level0 = EngineBacklog.Of(BacklogCause.Level0, level0Files, level0Start, options.NewTablesMax - spareFiles);
        var debt = EngineBacklog.Of(
            BacklogCause.CompactionDebt, debtBytes, DebtStartInBaseLevels * shape.BaseLevelBytes,
            DebtLimitInBaseLevels * shape.BaseLevelBytes);

        // Writes stop when the third memtable is full.
        var memtables = EngineBacklog.Of(
            BacklogCause.Memtables, memtableBytes, 2 * shape.MemtableBytes, 3 * shape.MemtableBytes);
        return level0.Worse(debt).Worse(memtables);
    }

    /// <summary>Counts a write. True = enough was written for a new measurement.</summary>
    public bool IsDueAfter(long writtenBytes) =>
        Interlocked.Add(ref _unmeasuredBytes, writtenBytes) >= BytesPerMeasurement;

    /// <summary>
    /// A compaction of level 0 also rewrites the base level, which outgrows its target while compactions are behind.
    /// </summary>
    public void MeasureLevel0Compaction(DatabaseHandle.Use use)
    {
        string baseLevel = use.Property(ColumnFamily.Data, "rocksdb.base-level");
        long mebibytes = 0;
        foreach (string line in use.Property(ColumnFamily.Data, "rocksdb.levelstats").Split('\n'))
        {
            // The columns are the level, its number of files, and its size in MiB.
            string[] columns = line.Split(' ', StringSplitOptions.RemoveEmptyEntries);
            if (columns is [var level, _, var size] && (level == "0" || level == baseLevel))
            {
                mebibytes += long.Parse(size, CultureInfo.InvariantCulture);
            }
        }

        Volatile.Write(ref _level0CompactionBytes, mebibytes << 20);
    }

    public void Measure(DatabaseHandle.Use use, LevelShape shape)
    {
        Volatile.Write(ref _unmeasuredBytes, 0);
        long level0Files = 0;
        long debtBytes = 0;
        foreach (ColumnFamily family in Families)
        {
            level0Files = Math.Max(level0Files, use.Number("rocksdb.num-files-at-level0", family));
            debtBytes += use.Number("rocksdb.estimate-pending-compaction-bytes", family);
        }

        // A memtable that a flush has closed early takes a place as a full one does.
        long memtableBytes = (use.Number("rocksdb.num-immutable-mem-table") * shape.MemtableBytes)
            + use.Number("rocksdb.cur-size-active-mem-table");
        _current = Judge(options, shape, level0Files, debtBytes, memtableBytes);
    }
}
