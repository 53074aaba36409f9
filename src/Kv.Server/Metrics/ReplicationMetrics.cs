using System.Diagnostics.Metrics;
using Kv.Store.Reporting;

namespace Kv.Server.Metrics;

/// <summary>Lagging and missing replicas as instruments. They show the numbers that were set last.</summary>
internal sealed class ReplicationMetrics
{
    private volatile ReplicationNumbers? _numbers;

    public ReplicationMetrics(Meter meter)
    {
        meter.CreateObservableGauge("kv.regions.under_replicated", Of(static n => n.UnderReplicatedCount), null,
            "Regions that this store leads, with a voter that is unreachable or needs a snapshot.");
        meter.CreateObservableGauge("kv.regions.without_quorum", Of(static n => n.WithoutQuorumCount), null,
            "Replicas on this store that reach no quorum of their region.");
        meter.CreateObservableCounter("kv.leader.changes", Of(static n => n.LeaderChangeCount), null,
            "Times that a replica on this store became leader.");
        meter.CreateObservableGauge(
            "kv.replication.lag.entries",
            () => _numbers?.LagEntries.Select(static lag => new Measurement<long>(
                lag.Value, new KeyValuePair<string, object?>("store", lag.Key.Value))) ?? [],
            null,
            "Committed entries that another store lacks, of the regions that this store leads.");
    }

    public void Set(ReplicationNumbers numbers) => _numbers = numbers;

    private Func<IEnumerable<Measurement<long>>> Of(Func<ReplicationNumbers, long> value) =>
        () => _numbers is { } numbers ? [new Measurement<long>(value(numbers))] : [];
}
