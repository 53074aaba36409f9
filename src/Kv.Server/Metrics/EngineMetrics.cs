using System.Diagnostics.Metrics;
using Kv.Engine.RocksDb;

namespace Kv.Server.Metrics;

/// <summary>RocksDB's numbers as instruments. They show what was read at the last <see cref="Refresh"/>.</summary>
internal sealed class EngineMetrics
{
    private volatile RocksDbNumbers? _numbers;

    public EngineMetrics(Meter meter)
    {
        meter.CreateObservableCounter("kv.engine.stall", Of(static n => n.StallMicroseconds / 1e6), "s",
            "Time for which RocksDB delayed writes until flushes and compactions caught up.");
        meter.CreateObservableGauge("kv.engine.compaction.pending", Of(static n => n.PendingCompactionBytes), "By",
            "RocksDB's estimate of the data that compactions have yet to rewrite.");
        meter.CreateObservableCounter(
            "kv.engine.cache.hits", Of(static n => n.CacheHitCount), null, "Hits of the block cache.");
        meter.CreateObservableCounter(
            "kv.engine.cache.misses", Of(static n => n.CacheMissCount), null, "Misses of the block cache.");
        meter.CreateObservableGauge("kv.engine.cache", Of(static n => n.CacheBytes), "By", "Size of the block cache.");
        meter.CreateObservableGauge(
            "kv.engine.memtables", Of(static n => n.MemtableBytes), "By", "Size of the memtables.");
        meter.CreateObservableGauge("kv.engine.blob", Of(static n => n.BlobBytes), "By", "Size of the blob files.");
        meter.CreateObservableGauge("kv.engine.blob.garbage", Of(static n => n.BlobGarbageBytes), "By",
            "Replaced and deleted values in blob files, as far as compactions have found them.");
        meter.CreateObservableCounter("kv.engine.wal.written", Of(static n => n.WalWrittenBytes), "By",
            "Written to RocksDB's write-ahead log, which is skipped under heavy writes.");
    }

    public void Refresh(RocksDbEngine? engine)
    {
        try
        {
            _numbers = engine is null ? null : RocksDbNumbers.Read(engine);
        }
        catch (Exception e) when (e is ObjectDisposedException or Engine.EngineException)
        {
            // The store is stopping, or repairs its engine.
            _numbers = null;
        }
    }

    private Func<IEnumerable<Measurement<double>>> Of(Func<RocksDbNumbers, double> value) =>
        () => _numbers is { } numbers ? [new Measurement<double>(value(numbers))] : [];
}
