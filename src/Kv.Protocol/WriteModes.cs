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

    /// <summary>The mode that counts. Null = none was ever set.</summary>
    public static WriteMode? Newer(WriteMode? current, WriteMode? other) =>
        other?.Epoch > (current?.Epoch ?? 0) ? other : current;

    /// <summary>The rejection of a write. It is a denial, which clients of every release take as definite.</summary>
    public static RegionError Rejection(string reason) => new()
    {
        Message = reason,
        InvalidRequest = new InvalidRequest { Denied = Denial.NoRight, ReadOnly = true },
    };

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
