using Kv.Recovery.Backup;

namespace Kv.Recovery.Archive;

/// <summary>
/// Decides which steps and restore points an archive needs. It reads no clock: a step's age is the time that the
/// service has run since, so neither downtime nor a jump of a clock removes anything.
/// </summary>
internal static class StepRetention
{
    /// <summary>For each timeline with needless steps, the first step that stays.</summary>
    public static IEnumerable<(TimelineId Timeline, long Step)> FindFirstKept(
        StepArchive archive, IReadOnlyList<CatalogEntry> backups, TimeSpan keep)
    {
        // A backup that cannot be read now may be the base of a kept moment.
        if (archive.Chains.LastOrDefault() is not { } newest
            || backups.Any(static entry => entry is { Manifest: null, IsUnfinished: false }))
        {
            yield break;
        }

        TimeSpan oldest = newest.Last.Uptime - keep;
        foreach (Timeline unreadable in archive.Timelines.Where(static timeline => timeline.Chains.Count == 0))
        {
            // Its steps are older than those of every later timeline.
            if (archive.Chains.Any(one => one.Timeline.Value > unreadable.Id.Value && one.Steps[0].Uptime < oldest))
            {
                yield return (unreadable.Id, long.MaxValue);
            }
        }

        foreach (StepChain chain in archive.Chains)
        {
            bool isNewest = chain.Timeline == newest.Timeline;
            if (chain.ClusterId != newest.ClusterId)
            {
                // The steps of a lost cluster stay for as long as its restore points do.
                if (!backups.Any(entry => entry.Manifest?.ClusterId == chain.ClusterId))
                {
                    yield return (chain.Timeline, long.MaxValue);
                }
            }
            else if (!isNewest && chain.Last.Uptime < oldest)
            {
                yield return (chain.Timeline, chain.FaultAfter is null ? long.MaxValue : chain.Last.Number + 1);
            }
            else if (chain.Steps.LastOrDefault(step => step.Uptime < oldest) is { } first)
            {
                // The place of a base is known by the step before it.
                yield return (chain.Timeline, (chain.BaseOf(first.Number)?.First - 1) ?? first.Number);
            }
        }
    }

    /// <summary>
    /// The directories of the restore points that must stay: the first of each span, and the one that will be the
    /// first when the oldest steps go.
    /// </summary>
    public static IEnumerable<string> FindNeededPoints(StepArchive archive) =>
        archive.Spans.SelectMany(static chain => chain.Bases.Take(2)).Select(static one => one.Folder);
}
