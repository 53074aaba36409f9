// Owns RocksDB's counters of the calling thread. They cost time for every key that is compared, so they are on only
// from a move of an iterator until the thread's next other call.
namespace Kv.Engine.RocksDb;

internal static unsafe class SkippedTombstones
{
    // PerfLevel and rocksdb_internal_delete_skipped_count of rocksdb/c.h.
    private const int LevelOff = 1;
    private const int LevelCounts = 2;
    private const int DeletesSkipped = 11;

    [ThreadStatic]
    private static int _level;

    [ThreadStatic]
    private static NativeObject? _counters;

    public static void StopCounting() => SetLevel(LevelOff);

    /// <summary>Returns the counters, which only the calling thread may read.</summary>
    public static nint StartCounting()
    {
        SetLevel(LevelCounts);
        _counters ??= new NativeObject(Native.PerfContextCreate(), &Native.PerfContextDestroy);
        return _counters.Pointer;
    }

    public static long Read(nint counters) => (long)Native.PerfContextMetric(counters, DeletesSkipped);

    private static void SetLevel(int level)
    {
        if (_level != level)
        {
            _level = level;
            Native.SetPerfLevel(level);
        }
    }
}
