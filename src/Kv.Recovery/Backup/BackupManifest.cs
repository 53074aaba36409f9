using Kv.Client;
using Kv.Protocol.V1;
using Kv.Recovery.Text;

namespace Kv.Recovery.Backup;

/// <summary>What a backup is of, and what belongs to it.</summary>
internal sealed record BackupManifest
{
    /// <summary>Drawn for each backup; every file of it carries it.</summary>
    public required Guid Id { get; init; }

    /// <summary>The cluster that it is of.</summary>
    public required ulong ClusterId { get; init; }

    /// <summary>
    /// By kvctl's clock, when its view had opened. For a backup by regions, or of 0.3.0 or earlier, when it was begun.
    /// </summary>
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

    /// <summary>Orders the primaries of a pair of sites (Site law); 0 = the cluster was never promoted.</summary>
    public ulong Term { get; init; }

    /// <summary>The cluster's standbys, and the primaries whose place it has taken.</summary>
    public IReadOnlyList<ulong> Partners { get; init; } = [];

    /// <summary>The full backup whose changes it holds; null = it is not a differential.</summary>
    public BackupBase? Base { get; init; }

    /// <summary>The keys that were saved before a range delete; null = it covers the whole cluster.</summary>
    public KvRange? Range { get; init; }

    /// <summary>Of the text that it was read from; 0 = it was not read.</summary>
    public uint Checksum { get; init; }

    /// <summary>The id of the restore point that archived steps are laid over; null = it is a backup itself.</summary>
    public Guid? ReplayedPoint { get; init; }

    /// <summary>
    /// Of the rows after those steps, once they have been read. The regions count those of the point.
    /// </summary>
    public BackupContents? Replayed { get; init; }

    /// <summary>Of the cluster's rows, also of those that only the base holds.</summary>
    public long RowCount =>
        Replayed?.RowCount ?? Regions.Sum(static region => region.Whole?.RowCount ?? region.RowCount);

    public long Bytes => Replayed?.Bytes ?? Regions.Sum(static region => region.WholeBytes);

    public long FileBytes => Regions.Sum(static region => region.FileBytes);

    /// <summary>Whether it shows the whole cluster at one moment.</summary>
    public bool IsRestorePoint => IsOneMoment && Range is null;

    /// <summary>The backup holds no write that was made after this time.</summary>
    public DateTimeOffset PointTime => Regions.Select(static region => region.Time).Append(Time).Max();

    /// <summary>The latest time of its regions. It rises from backup to backup, whatever any clock does.</summary>
    public DateTimeOffset RegionTime => Regions.Select(static region => region.Time).DefaultIfEmpty(Time).Max();

    /// <summary>The time that people see, and choose it by.</summary>
    public DateTimeOffset Date => DateAt(TimeProvider.System.GetUtcNow());

    /// <inheritdoc cref="TimeText.Format"/>
    public string PointText => ReplayedPoint is null ? TimeText.Format(Date) : TimeText.FormatExact(Date);

    public string Kind => this switch
    {
        { Base: not null } => "differential",
        { Range: not null } => "range",
        { IsOneMoment: false } => "per-region",
        _ => "full",
    };

    /// <summary>Region time stays ahead long after a store's clock was corrected. Then kvctl's clock counts.</summary>
    public DateTimeOffset DateAt(DateTimeOffset now) =>
        ReplayedPoint is not null || FutureDates.IsFuture(RegionTime, now) ? Time : PointTime;
}
