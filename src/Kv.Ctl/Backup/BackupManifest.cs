using Kv.Protocol.V1;

namespace Kv.Ctl.Backup;

/// <summary>What a backup is of, and what belongs to it.</summary>
internal sealed record BackupManifest
{
    /// <summary>Drawn for each backup; every file of it carries it.</summary>
    public required Guid Id { get; init; }

    /// <summary>The cluster that it is of.</summary>
    public required ulong ClusterId { get; init; }

    /// <summary>When it was begun, by the clock of whoever made it.</summary>
    public required DateTimeOffset Time { get; init; }

    /// <summary>Whether all regions are of one moment; else each is of one of its own.</summary>
    public required bool IsOneMoment { get; init; }

    /// <summary>Settings of placement that were changed while the cluster ran.</summary>
    public required IReadOnlyDictionary<string, string> Settings { get; init; }

    /// <summary>Where peers and leaders should be.</summary>
    public required Rules Rules { get; init; }

    /// <summary>In the order of keys; of a whole backup they cover every key once.</summary>
    public required IReadOnlyList<BackupRegion> Regions { get; init; }

    /// <summary>Users and roles as a policy file; null = the cluster had none.</summary>
    public string? Access { get; init; }

    /// <summary>The cluster was in access mode on.</summary>
    public bool IsClosed { get; init; }

    public long RowCount => Regions.Sum(static region => region.RowCount);

    public long Bytes => Regions.Sum(static region => region.Bytes);
}
