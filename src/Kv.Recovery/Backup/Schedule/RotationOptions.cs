namespace Kv.Recovery.Backup.Schedule;

internal sealed record RotationOptions
{
    public const int KeepPreset = 7;

    /// <summary>How rows are copied. The schedule chooses the directory and the base.</summary>
    public required BackupOptions Copy { get; init; }

    /// <summary>Whether it takes restore points, most of which are differentials.</summary>
    public bool TakesPoints { get; init; }

    /// <summary>The number of backups or days to keep; null = as in the last run.</summary>
    public int? Keep { get; init; }

    /// <summary>No backup is due while the cluster has recorded a younger one.</summary>
    public TimeSpan? IfOlderThan { get; init; }

    public string? MetricFile { get; init; }
}
