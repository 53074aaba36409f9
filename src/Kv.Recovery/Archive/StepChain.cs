// Owns a run of steps without a gap, and the places of the restore points among them. Invariant: a point is the base of
// a step only if it was taken between two steps of the run, and no later than that step (Archive law).
using Kv.Protocol.Watching;
using Kv.Recovery.Backup;

namespace Kv.Recovery.Archive;

/// <summary>A restore point, and the first step that has all its writes.</summary>
internal sealed record StepBase(string Folder, BackupManifest Manifest, long First);

/// <param name="files">At least one. Each continues the one before.</param>
internal sealed class StepChain(IReadOnlyList<StepFile> files)
{
    private readonly List<StepBase> _bases = [];

    public IReadOnlyList<StepFile> Files => files;

    public TimelineId Timeline => files[0].Name.Timeline;

    public ulong ClusterId => files[0].Summary.ClusterId;

    public IReadOnlyList<ArchivedStep> Steps { get; } = [.. files.SelectMany(static file => file.Summary.Steps)];

    public ArchivedStep Last => Steps[^1];

    /// <summary>Why the steps before the first cannot be read; null = there are none.</summary>
    public DamagedBackupException? FaultBefore { get; init; }

    /// <summary>The same for those after the last.</summary>
    public DamagedBackupException? FaultAfter { get; init; }

    /// <summary>The cluster had no change between the last step and this time.</summary>
    public required DateTimeOffset CurrentAt { get; init; }

    /// <summary>In the order of their steps. Those from the first base on can be restored.</summary>
    public IReadOnlyList<StepBase> Bases => _bases;

    public ArchivedStep? this[long number] =>
        number >= Steps[0].Number && number <= Last.Number ? Steps[(int)(number - Steps[0].Number)] : null;

    public IEnumerable<StepFile> FilesOf(long first, long last) =>
        files.Where(file => file.Name.First <= last && file.Name.Last >= first);

    /// <summary>The base with the fewest steps to replay; null = the step cannot be restored.</summary>
    public StepBase? BaseOf(long step) => _bases.FindLast(one => one.First <= step);

    public RevisionMap RevisionsOf(long step)
    {
        StepFile file = FilesOf(step, step).Single();
        return file.ReadRevisions()[(int)(step - file.Name.First)];
    }

    /// <summary>Makes the point a base if it was taken among these steps. Points come by rising region times.</summary>
    /// <exception cref="DamagedBackupException">The revisions of a step cannot be read.</exception>
    public void Place(string folder, BackupManifest point)
    {
        // After a cold copy, revisions repeat with other writes, but region times do not.
        DateTimeOffset time = point.RegionTime;
        if (point.ClusterId != ClusterId || time < Steps[0].RegionTime || time > Last.RegionTime)
        {
            return;
        }

        RevisionMap revisions = point.Regions.Aggregate(
            RevisionMap.Zero,
            static (map, region) => map.With(KeyInterval.Of(region.Start, region.End), region.Revision));
        ArchivedStep next = Steps.First(step => step.RegionTime >= time);

        // Region time stands still while a store's clock is behind it.
        while (next.RegionTime == time && next != Last && !Includes(RevisionsOf(next.Number), revisions))
        {
            next = this[next.Number + 1]!;
        }

        // During downtime, the cluster may have had a history that a cold copy has replaced.
        ArchivedStep before = this[next.Number - 1] ?? next;
        if (!next.FollowsDowntime && Includes(RevisionsOf(next.Number), revisions)
            && Includes(revisions, RevisionsOf(before.Number)))
        {
            _bases.Insert(_bases.FindLastIndex(one => one.First <= next.Number) + 1, new(folder, point, next.Number));
        }
    }

    private static bool Includes(RevisionMap later, RevisionMap earlier) => earlier.Within(KeyInterval.All)
        .All(span => later.Within(span.Keys).All(other => other.Revision >= span.Revision));
}
