using System.Globalization;
using System.Runtime.InteropServices;

namespace Kv.Engine.RocksDb;

/// <summary>RocksDB's own counters since the start, and its sizes now, over all column families.</summary>
public sealed record RocksDbNumbers(
    long StallMicroseconds,
    long CacheHitCount,
    long CacheMissCount,
    long CacheBytes,
    long MemtableBytes,
    long PendingCompactionBytes,
    long BlobBytes,
    long BlobGarbageBytes,
    long WalWrittenBytes)
{
    /// <exception cref="ObjectDisposedException">The engine is closed.</exception>
    public static unsafe RocksDbNumbers Read(RocksDbEngine engine)
    {
        using DatabaseHandle.Use use = engine.Database.Enter();
        DatabaseOptions options = use.Database.Options;
        byte* text = Native.OptionsStatistics(options.Database.Pointer);
        string[] lines = (Marshal.PtrToStringUTF8((nint)text) ?? "").Split('\n');
        Native.Free(text);

        // By name: the numbers of the counters differ between versions of RocksDB.
        long Counter(string name) => lines.Select(static line => line.Split(" COUNT : "))
            .Where(parts => parts[0] == name).Sum(static parts => Parse(parts[1]));

        return new RocksDbNumbers(
            Counter("rocksdb.stall.micros"),
            Counter("rocksdb.block.cache.hit") + options.Rows.HitCount,
            Counter("rocksdb.block.cache.miss"),
            (long)options.CacheUsage + options.Rows.UsedBytes,
            Sum(use, "rocksdb.size-all-mem-tables"),
            Sum(use, "rocksdb.estimate-pending-compaction-bytes"),
            use.Number("rocksdb.live-blob-file-size"),
            use.Number("rocksdb.live-blob-file-garbage-size"),
            Counter("rocksdb.wal.bytes"));
    }

    private static long Sum(DatabaseHandle.Use use, string name) => Parse(use.Property(ColumnFamily.Data, name))
        + Parse(use.Property(ColumnFamily.Aux, name)) + Parse(use.Property(ColumnFamily.Meta, name));

    private static long Parse(string text) => long.Parse(text, CultureInfo.InvariantCulture);
}
