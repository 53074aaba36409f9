using Kv.Recovery.Standby;

namespace Kv.Recovery.Archive;

/// <summary>The options of the service that archives steps. Tests make the sizes small.</summary>
internal sealed record ArchiveOptions : StepOptions
{
    public const long BytesPreset = 20L << 30;

    public static readonly TimeSpan KeepPreset = TimeSpan.FromDays(1);
    public static readonly TimeSpan PointIntervalPreset = TimeSpan.FromHours(1);
    public static readonly TimeSpan UploadIntervalPreset = TimeSpan.FromMinutes(5);

    public ArchiveOptions()
    {
        IdleInterval = TimeSpan.FromSeconds(10);
        MarkBytesMax = 24 << 20;
    }

    /// <summary>Moments stay restorable for so much of the service's running time.</summary>
    public TimeSpan Keep { get; init; } = KeepPreset;

    /// <summary>Of all files of steps.</summary>
    public long BytesMax { get; init; } = BytesPreset;

    /// <summary>The service takes a restore point when the newest is so old.</summary>
    public TimeSpan PointInterval { get; init; } = PointIntervalPreset;

    public TimeSpan UploadInterval { get; init; } = UploadIntervalPreset;

    /// <summary>Files are merged and removed so often.</summary>
    public TimeSpan ReviewInterval { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>A block of a file ends with the row that reaches this size.</summary>
    public int BlockBytes { get; init; } = 32 << 10;

    /// <summary>Files of single steps are merged when they have so many bytes together.</summary>
    public long MergeBytes { get; init; } = 16 << 20;

    /// <summary>Or when they are so many.</summary>
    public int MergeCount { get; init; } = 256;

    /// <summary>
    /// A larger step would push the others out, and a restore point holds as much. So does a span's backlog.
    /// </summary>
    public long StepBytesMax => BytesMax / 4;
}
