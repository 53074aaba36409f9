using Kv.Client;

namespace Kv.Recovery.Backup.Partial;

/// <summary>What a partial restore does with keys that the cluster has.</summary>
internal enum RestoreMode
{
    /// <summary>The target holds no values, except those that an earlier run of the same restore has written.</summary>
    IntoEmpty,

    /// <summary>Absent keys are added, and all others stay.</summary>
    Missing,

    /// <summary>Keys are added, changed and deleted until the target equals the backup.</summary>
    Replace,

    /// <summary>The same for keys that are lost, where the backup may have none.</summary>
    Lost,
}

internal sealed record PartialRestoreOptions
{
    /// <summary>Selects the keys of the backup; empty = all.</summary>
    public required byte[] Prefix { get; init; }

    /// <summary>Of the keys with the prefix, selects those in this range.</summary>
    public KvRange Bounds { get; init; } = KvRange.All;

    /// <summary>Replaces the prefix in each key.</summary>
    public required byte[] To { get; init; }

    public required RestoreMode Mode { get; init; }

    /// <inheritdoc cref="RestoredRange.IncludesLocks"/>
    public bool IncludesLocks { get; init; }

    /// <summary>Whether lost keys may come from a backup of another cluster, such as the other site.</summary>
    public bool AllowsOtherCluster { get; init; }

    /// <summary>Batches in flight.</summary>
    public required int Concurrency { get; init; }
}
