using Kv.Client;

namespace Kv.Recovery.Backup;

/// <summary>A region in a backup: its range, the moment that its rows are of, and what its file holds.</summary>
internal sealed record BackupRegion
{
    /// <summary>Names its file; no other region of the backup has it.</summary>
    public required int Number { get; init; }

    /// <summary>Its first key; empty = from the first key there can be.</summary>
    public required byte[] Start { get; init; }

    /// <summary>The key behind its last; empty = to the last key there can be.</summary>
    public required byte[] End { get; init; }

    /// <summary>The region's revision at that moment: no row has a greater one.</summary>
    public required ulong Revision { get; init; }

    /// <summary>That moment by the region's own time.</summary>
    public required DateTimeOffset Time { get; init; }

    public long RowCount { get; init; }

    /// <summary>Key and value bytes of the rows.</summary>
    public long Bytes { get; init; }

    public long FileBytes { get; init; }

    /// <summary>Of the file's last block, and so of all before it: each block's checksum begins with the one before.
    /// </summary>
    public uint Checksum { get; init; }

    /// <summary>The version that the region's leader gave to these rows; null = it gave none.</summary>
    public string? DataVersion { get; init; }

    /// <summary>All rows, with those that only a base holds; null in a full backup before 0.5.0.</summary>
    public RowSummary? Whole { get; init; }

    public long WholeBytes => Whole?.Bytes ?? Bytes;

    public KvRange Range => new(Start, End);
}
