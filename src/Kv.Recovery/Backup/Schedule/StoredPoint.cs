namespace Kv.Recovery.Backup.Schedule;

/// <summary>What retention knows of a backup in a directory, or of a snapshot in a bucket.</summary>
internal sealed record StoredPoint
{
    /// <summary>Unique among the points: the name of a directory, or the id of a snapshot.</summary>
    public required string Name { get; init; }

    /// <summary>0 = not known.</summary>
    public ulong ClusterId { get; init; }

    /// <summary>By the clock of the machine that took it.</summary>
    public DateTimeOffset Time { get; init; }

    /// <summary>The highest revision of its regions, which orders points without a clock; 0 = not known.</summary>
    public ulong Revision { get; init; }

    /// <summary>The name of the point that it cannot be restored without; null = none.</summary>
    public string? BaseName { get; init; }

    /// <summary>A later run has found it to be corrupt.</summary>
    public bool IsCorrupt { get; init; }

    /// <summary>Archived steps cannot be restored without it.</summary>
    public bool IsBaseOfSteps { get; init; }

    /// <summary>How messages name it; null = by its name.</summary>
    public string? Title { get; init; }

    /// <summary>Why retention never removes it; null = the rules decide.</summary>
    public string? Exemption { get; init; }
}
