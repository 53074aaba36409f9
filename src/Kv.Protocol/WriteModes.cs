using Kv.Base;
using Kv.Protocol.V1;

namespace Kv.Protocol;

/// <summary>The order and the meaning of write modes (Read-only law).</summary>
public static class WriteModes
{
    /// <summary>
    /// The only epoch that needs no administrator. With it, the services of an upgraded standby make that standby
    /// read-only. It loses against every mode that an administrator has set.
    /// </summary>
    public const ulong UpgradeEpoch = 1;

    private const int TermShift = 32;

    /// <summary>The mode that counts. Null = none was ever set.</summary>
    public static WriteMode? Newer(WriteMode? current, WriteMode? other) =>
        other?.Epoch > (current?.Epoch ?? 0) ? other : current;

    /// <summary>Whether the cluster has the newest data, also if it is read-only for maintenance.</summary>
    public static bool IsPrimary(WriteMode? mode) =>
        mode?.Kind is null or WriteModeKind.Writable or WriteModeKind.Maintenance;

    /// <summary>Orders the primaries of a pair: each promotion has a higher term than all before (Site law).</summary>
    public static ulong TermOf(WriteMode? mode) => (mode?.Epoch ?? 0) >> TermShift;

    /// <summary>The first epoch of a cluster whose promotion has raised its revisions to this one.</summary>
    public static ulong FirstEpochAt(ulong revision) => revision >> TermShift << TermShift;

    /// <summary>The rejection of a write. It is a denial, which clients of every release take as definite.</summary>
    public static RegionError Rejection(string reason, bool isPrimary) => new()
    {
        Message = reason,
        InvalidRequest = new InvalidRequest { Denied = Denial.NoRight, ReadOnly = true, NotPrimary = !isPrimary },
    };

    /// <summary>The same for a mode that is read-only.</summary>
    public static RegionError Rejection(WriteMode mode) => Rejection(WhyReadOnly(mode)!, IsPrimary(mode));

    /// <summary>Why the cluster rejects writes; null = it accepts them.</summary>
    public static string? WhyReadOnly(WriteMode? mode) => mode?.Kind switch
    {
        null or WriteModeKind.Writable => null,
        WriteModeKind.Standby => "the cluster is read-only, because it is a standby of cluster "
            + $"{new ClusterId(mode.PrimaryClusterId)}; only 'kvctl standby' of 0.6.0 or later writes to it",
        WriteModeKind.Demoted => "the cluster is read-only, because a switchover moves its writes to cluster "
            + $"{new ClusterId(mode.PrimaryClusterId)}; use the seeds of that cluster",
        _ => "the cluster is read-only for maintenance, until an administrator runs 'kvctl cluster read-only off'",
    };
}
