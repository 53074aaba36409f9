using System.Diagnostics.Metrics;
using Kv.Base;
using Kv.Placement;
using Kv.Protocol.Raft.V1;
using Kv.Server.Hosting;
using Kv.Server.Ports;
using Kv.Store;
using Kv.Store.Disk;
using MutationKind = Kv.Protocol.V1.MutationKind;

namespace Kv.Server.Metrics;

/// <summary>
/// The store's numbers as instruments. They show what was read at the last <see cref="RefreshAsync"/>.
/// </summary>
internal sealed class ServerMetrics
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(1);

    private static readonly Measurement<long>[] Nothing = [];

    private readonly Meter _meter;
    private readonly Func<ServingStore?> _serving;
    private volatile StoreStatus? _status;

    public ServerMetrics(
        IMeterFactory meters, Func<ServingStore?> serving, Readiness readiness, Func<DateTimeOffset?> certificateUntil)
    {
        _meter = meters.Create("Kv.Server");
        _serving = serving;
        _meter.CreateObservableGauge(
            "kv.ready", () => readiness.WhyNot is null ? 1 : 0, description: "1 while /readyz answers 200");
        _meter.CreateObservableGauge(
            "kv.tls.certificate.expiry",
            () => certificateUntil() is { } until ? [new Measurement<long>(until.ToUnixTimeSeconds())] : Nothing,
            "s",
            "when this store's certificate ends, in seconds since 1970");
        Gauge("kv.protocol.version", static s => s.ProtocolVersion, "the protocol version in force");
        Gauge("kv.regions", static s => s.RegionCount, "peers of regions on this store");
        Gauge("kv.regions.led", static s => s.LeaderCount, "regions led by this store");
        Gauge(
            "kv.regions.leaderless",
            static s => s.LeaderlessCount,
            "peers that know no leader of their region");
        Gauge("kv.regions.awake", static s => s.AwakeCount, "peers that are not asleep");
        Gauge("kv.regions.stopped", static s => s.Stopped.Count, "peers stopped or quarantined");
        Counter("kv.regions.split", static s => s.SplitCount, "peers of regions that splits made here");
        Counter("kv.regions.merged", static s => s.MergeCount, "peers here whose region a neighbour took over");
        Gauge("kv.snapshots.sending", static s => s.Snapshots.Sending, "snapshots made or sent now");
        Gauge("kv.snapshots.waiting", static s => s.Snapshots.Waiting, "snapshots that wait to be sent");
        Gauge("kv.snapshots.receiving", static s => s.Snapshots.Receiving, "snapshots that come in now");
        Counter("kv.snapshots.sent", static s => s.Snapshots.SentCount, "snapshots sent to the end");
        Counter("kv.snapshots.installed", static s => s.Snapshots.InstalledCount, "snapshots received and installed");
        Counter("kv.snapshots.failed", static s => s.Snapshots.FailedCount, "snapshots given up, on either side");
        Counter("kv.snapshots.sent.bytes", static s => s.Snapshots.SentBytes, "bytes of snapshots sent");
        Counter("kv.snapshots.received.bytes", static s => s.Snapshots.ReceivedBytes, "bytes of snapshots taken in");
        Gauge("kv.regions.damaged", static s => s.Damage.Damaged, "regions whose data here is damaged");
        Counter("kv.regions.healed", static s => s.Damage.Healed, "regions whose damaged data was made anew");
        Counter("kv.regions.compared", static s => s.Damage.Compared, "comparisons of the peers of regions led here");
        Counter("kv.regions.differing", static s => s.Damage.Differing, "peers that differed from most others");
        Gauge("kv.proposals.waiting", static s => s.ProposalBytes, "proposals not yet applied", "By");
        Gauge("kv.log.size", static s => s.LogBytes, "the raft log on disk", "By");
        Gauge("kv.log.size.max", static s => s.LogBytesMax, "above this, writes are refused", "By");
        Counter("kv.log.syncs", static s => s.LogSyncCount, "syncs of the raft log");
        Counter("kv.commands", static s => s.CommandCount, "commands applied");
        Counter("kv.values.expired", static s => s.ExpiredCount, "values removed because their time to live was over");
        AddTransactions();
        AddReads();
        AddNetwork();
        _meter.CreateObservableCounter(
            "kv.mutations", GuardedMutations, null, "mutations of writes that are more than puts and deletes, by kind");
        Counter("kv.writes.refused", static s => s.WritesRefusedCount,
            "writes that took no effect: a condition did not hold, or a sequence had come to its end");
        Counter("kv.messages.dropped", static s => s.DroppedMessageCount,
            "messages of other stores dropped at a bound");
        Counter("kv.heartbeats.withheld", static s => s.HeartbeatsWithheldCount,
            "heartbeats not sent for want of progress");
        _meter.CreateObservableGauge(
            "kv.placement.operators.open",
            () => Schedulers(static one => one.Open), null, "what placement is doing now, by scheduler");
        _meter.CreateObservableCounter(
            "kv.placement.operators.begun",
            () => Schedulers(static one => one.Begun), null, "what placement began since it took over, by scheduler");
        Placement("kv.placement.operators.failed", static n => n.FailedCount, "what came to nothing of it");
        Placement("kv.placement.stores.silent", static n => n.SilentStoreCount, "stores that placement does not hear");
        Placement("kv.placement.regions.blocked", static n => n.BlockedRegionCount,
            "regions whose peers have no place to go");
        _meter.CreateObservableGauge(
            "kv.disk.free", () => _serving()?.FreeBytes ?? 0, "By", "free space where the data folder lies");
        Disk("kv.disk.full", static disk => disk.State == DiskState.Full ? 1 : 0,
            "1 while the disk is full: only what frees space is written");
        Disk("kv.disk.crowded", static disk => disk.State == DiskState.Roomy ? 0 : 1,
            "1 while the disk has too little room for new peers");
        Disk("kv.disk.needed", static disk => disk.FullBytes, "with less free space than this the store is full", "By");
    }

    public async Task RefreshAsync()
    {
        if (_serving() is { } store && await store.StatusAsync(Patience) is { } status)
        {
            _status = status;
        }
    }

    public void AddMemory(long budgetBytes, CallMemory calls)
    {
        _meter.CreateObservableGauge("kv.memory.budget", () => budgetBytes, "By", "the memory that the store may use");
        _meter.CreateObservableCounter(
            "kv.memory.rejected", () => calls.RejectedCount, null, "large messages rejected for lack of memory");
    }

    private void AddNetwork()
    {
        Gauge("kv.stores.silent", static s => s.SilentStoreCount, "other stores that this store does not hear");
        Gauge("kv.links.unstable", static s => s.UnstableLinkCount, "links to other stores that lose packets or flap");
        Counter("kv.requests.forwarded", static s => s.ForwardedCount, "requests forwarded to their region's leader");
    }

    private void AddTransactions()
    {
        Gauge("kv.transactions.keys", static s => s.MarkedKeyCount, "keys that transactions hold in regions led here");
        Gauge("kv.transactions.waiting", static s => s.KeyWaiterCount, "requests that wait here for a held key");
    }

    private void AddReads()
    {
        Gauge("kv.views", static s => s.ViewCount, "open views that this store keeps regions for");
        Gauge("kv.views.age", static s => s.ViewAgeSeconds, "age of the oldest of them", "s");
        Counter("kv.views.pause.ms", static s => s.ViewPauseMs,
            "milliseconds that regions led here took no writes because a view opened, all regions together");
        Counter("kv.reads.lease", static s => s.LeaseReadCount, "reads answered under lease");
        Counter("kv.reads.index", static s => s.IndexReadCount, "reads answered by ReadIndex");
        Counter("kv.reads.disk", static s => s.DiskReadCount, "gets that were not in memory");
        Counter("kv.reads.exists", static s => s.ExistsReadCount, "gets that asked only whether a key exists");
        Counter("kv.reads.multi", static s => s.MultiGetCount, "multi-gets, each of many keys");
    }

    private void Gauge(string name, Func<StoreStatus, long> value, string help, string? unit = null) =>
        _meter.CreateObservableGauge(name, () => Now(value), unit, help);

    private void Counter(string name, Func<StoreStatus, long> value, string help) =>
        _meter.CreateObservableCounter(name, () => Now(value), null, help);

    private void Disk(string name, Func<DiskPicture, long> value, string help, string? unit = null) =>
        _meter.CreateObservableGauge(
            name,
            () => _serving() is { } serving ? [new Measurement<long>(value(serving.Store.Disk()))] : Nothing,
            unit,
            help);

    /// <summary>Told by the store that runs placement alone.</summary>
    private void Placement(string name, Func<PlacementNumbers, long> value, string help) =>
        _meter.CreateObservableGauge(
            name,
            () => _serving()?.Placement.Numbers is { } numbers ? [new Measurement<long>(value(numbers))] : Nothing,
            null,
            help);

    private IEnumerable<Measurement<long>> Schedulers(Func<(string Scheduler, long Open, long Begun), long> value) =>
        (_serving()?.Placement.Numbers?.Schedulers ?? []).Select(one => new Measurement<long>(
            value(one), new KeyValuePair<string, object?>("scheduler", one.Scheduler)));

    private IEnumerable<Measurement<long>> GuardedMutations()
    {
        foreach ((MutationKind kind, long count) in _status?.GuardedMutations ?? [])
        {
            yield return new Measurement<long>(count, new KeyValuePair<string, object?>("kind", NameOf(kind)));
        }
    }

    private static string NameOf(MutationKind kind) => kind switch
    {
        MutationKind.Put => "put",
        MutationKind.Delete => "delete",
        MutationKind.PutIfAbsent => "put_if_absent",
        MutationKind.CompareAndPut => "compare_and_put",
        MutationKind.CompareAndDelete => "compare_and_delete",
        MutationKind.GetAndPut => "get_and_put",
        MutationKind.DeleteRange => "delete_range",
        MutationKind.Sequence => "sequence",
        MutationKind.SequenceReset => "sequence_reset",
        MutationKind.PutExpiring => "put_expiring",
        MutationKind.Add => "add",
        MutationKind.Append => "append",
        MutationKind.Check => "check",
        MutationKind.PutLease => "put_lease",
        MutationKind.Touch => "touch",
        MutationKind.PutKeepingTtl => "put_keeping_ttl",
        _ => throw Invariant.Unreachable(kind),
    };

    private IEnumerable<Measurement<long>> Now(Func<StoreStatus, long> value) =>
        _status is { } status ? [new Measurement<long>(value(status))] : [];
}
