namespace Kv.Placement;

/// <summary>What placement did since it took over, and what it sees now; as of its last round.</summary>
/// <param name="Schedulers">Operators by who began them: open now, and begun.</param>
/// <param name="FailedCount">Operators that ended without being done.</param>
/// <param name="SilentStoreCount">Stores that are not up.</param>
/// <param name="BlockedRegionCount">Regions whose peers should be elsewhere, and have no place to go.</param>
/// <param name="LastBackupUnixMs">The time of the newest verified backup; 0 = none was recorded.</param>
/// <param name="RepairBytesLeft">Of the replicas on stores that are down.</param>
/// <param name="RepairMsLeft">Of the longest repair, by its pace so far; 0 = none, or not known yet.</param>
public sealed record PlacementNumbers(
    IReadOnlyList<(string Scheduler, long Open, long Begun)> Schedulers,
    long FailedCount,
    long SilentStoreCount,
    long BlockedRegionCount,
    ulong LastBackupUnixMs,
    long RepairBytesLeft,
    long RepairMsLeft)
{
    /// <summary>Null = the cluster is no standby.</summary>
    public Protocol.V1.StandbyProgress? Standby { get; init; }

    /// <summary>The archive has every write up to this time; 0 = the cluster has no archive.</summary>
    public ulong ArchivedUnixMs { get; init; }

    public IReadOnlyList<Protocol.V1.Quota> Quotas { get; init; } = [];
}
