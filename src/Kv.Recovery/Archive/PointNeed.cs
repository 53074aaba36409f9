using Kv.Recovery.Backup;

namespace Kv.Recovery.Archive;

/// <summary>What the newest steps of an archive lack.</summary>
internal enum PointNeed
{
    None,

    /// <summary>
    /// A restore point is newer than the last step, and gets its place among the steps by the next one.
    /// </summary>
    Step,

    Point,
}

internal static class PointNeeds
{
    public static PointNeed FindWithoutSteps(IReadOnlyList<CatalogEntry> backups, ArchiveOptions options) =>
        backups.Any(entry => entry.IsUsablePoint && IsRecent(entry.Manifest!, options))
            ? PointNeed.None
            : PointNeed.Point;

    public static PointNeed Find(
        ArchiveDirectory directory, IReadOnlyList<CatalogEntry> backups, ArchiveOptions options)
    {
        using var archive = StepArchive.Open(directory, backups);
        if (archive.Chains.LastOrDefault() is not { } chain)
        {
            return PointNeed.None;
        }

        DateTimeOffset now = options.Clock.GetUtcNow();
        if (backups.Where(static entry => entry.IsUsablePoint).Select(static entry => entry.Manifest!).Any(point =>
            point.ClusterId == chain.ClusterId && point.RegionTime > chain.Last.RegionTime
            && point.Time > chain.Last.Time && point.Time <= now))
        {
            return PointNeed.Step;
        }

        return chain.Bases is not [.., var newest]
            || !IsRecent(newest.Manifest, options)
            || chain.FilesOf(newest.First + 1, long.MaxValue).Sum(static file => file.Bytes) > options.StepBytesMax
                ? PointNeed.Point
                : PointNeed.None;
    }

    private static bool IsRecent(BackupManifest point, ArchiveOptions options) =>
        (options.Clock.GetUtcNow() - point.Time).Duration() < options.PointInterval;
}
