// Owns the choice between the restore points and the archived steps of a directory. Invariant: the choice is the newest
// moment up to its time, and no missing or corrupt file is passed over in silence (Archive law).
using Kv.Engine.Files;
using Kv.Recovery.Backup;
using Kv.Recovery.Text;

namespace Kv.Recovery.Archive;

/// <summary>What it returns can be read until it is disposed.</summary>
internal sealed class RestorableMoments : IDisposable
{
    private readonly ArchiveDirectory _directory;
    private readonly IReadOnlyList<CatalogEntry> _backups;
    private readonly DateTimeOffset _now;

    /// <param name="directory">Has the steps.</param>
    /// <param name="backups">Those beside it.</param>
    /// <param name="now">By this machine's clock.</param>
    public RestorableMoments(ArchiveDirectory directory, IReadOnlyList<CatalogEntry> backups, DateTimeOffset now)
    {
        (_directory, _backups, _now) = (directory, backups, now);
        Archive = StepArchive.Open(directory, backups);
    }

    public StepArchive Archive { get; }

    public IFileSystem Files => _directory.Reading;

    /// <summary>The point, or the newest step of its cluster that is later than the point and up to the time.</summary>
    /// <param name="point">The newest restore point up to that time.</param>
    /// <param name="at">The latest moment that is wanted.</param>
    /// <exception cref="RecoveryException">A missing or corrupt file may have a nearer moment.</exception>
    public FinishedBackup Choose(PointCandidate point, DateTimeOffset at)
    {
        bool takesFuture = FutureDates.IsFuture(point.Time, _now);
        ArchiveMoment[] later =
        [
            .. Archive.Chains.Where(chain => chain.ClusterId == point.ClusterId)
                .Select(chain => FindLast(chain, at, takesFuture)).OfType<ArchiveMoment>()
                .Where(moment => IsAfter(moment, point)),
        ];
        ArchiveMoment? chosen = later.LastOrDefault(static moment => moment.Base is not null);
        FinishedBackup backup = chosen?.Open(Files) ?? FinishedBackup.Open(Files, point.Name);
        DamagedBackupException? fault = later is [.., { Base: null, Chain.FaultBefore: { } cutOff }]
            ? cutOff
            : FindGapBetween(point.ClusterId, backup.Manifest.Date, at);
        string before =
            chosen is null ? $"{backup.Folder}, which a restore takes without --at" : backup.Manifest.PointText;
        return fault is null ? backup : throw RecoveryException.Corrupt(
            $"the archive cannot give the moment that you ask for: {fault.Message}; the newest before it is {before}");
    }

    /// <summary>The newest step up to the time that can be restored, of any cluster; null = there is none.</summary>
    public ArchiveMoment? FindStep(DateTimeOffset at) => Archive.Spans
        .Select(span => FindLast(span, at, takesFuture: false))
        .LastOrDefault(static moment => moment?.Base is not null);

    /// <summary>The step or point that has the id of a backup; null = it is gone.</summary>
    public FinishedBackup? Find(Guid id) =>
        _backups.FirstOrDefault(entry => entry.Manifest?.Id == id) is { } point
            ? FinishedBackup.Open(Files, point.Folder)
            : MomentsOf(Archive.Spans).FirstOrDefault(moment => moment.Id == id)?.Open(Files);

    /// <summary>Names a chosen moment and the next one, which are far apart after downtime.</summary>
    public string Describe(FinishedBackup chosen, DateTimeOffset at)
    {
        DateTimeOffset? next = MomentsOf(Archive.Spans.Where(span => span.ClusterId == chosen.Manifest.ClusterId))
            .FirstOrDefault(moment => moment.Step.Time > at && moment.Step.RegionTime >= chosen.Manifest.RegionTime)
            ?.Step.Time;
        string text = RestoreMoment.DescribeChosen(Files, chosen, _directory.Parent, at, next);
        StepChain? ending = Archive.Spans.FirstOrDefault(
            span => new ArchiveMoment(span, span.Last).Id == chosen.Manifest.Id && span.CurrentAt < at);
        return ending is null
            ? text
            : $"{text}; its timeline is archived up to {TimeText.FormatExact(ending.CurrentAt)}";
    }

    public void Dispose() => Archive.Dispose();

    private static IEnumerable<ArchiveMoment> MomentsOf(IEnumerable<StepChain> spans) => spans.SelectMany(
        static span => span.Steps.Where(step => step.Number >= span.Bases[0].First),
        static (span, step) => new ArchiveMoment(span, step));

    /// <summary>Region time may stand still or go back, so a point's place counts where it has one.</summary>
    private bool IsAfter(ArchiveMoment moment, PointCandidate point)
    {
        foreach (StepChain span in Archive.Spans)
        {
            if (span.Bases.FirstOrDefault(one => one.Folder == point.Name) is { } place)
            {
                return moment.Chain.Timeline == span.Timeline
                    ? moment.Step.Number >= place.First
                    : moment.Chain.Timeline.Value > span.Timeline.Value;
            }
        }

        return moment.Step.RegionTime > point.Order;
    }

    /// <summary>The fault of the newest lost steps whose times may lie between the two; null = none are lost.</summary>
    private DamagedBackupException? FindGapBetween(ulong clusterId, DateTimeOffset from, DateTimeOffset until) =>
        Archive.Chains.Where(chain => chain.ClusterId == clusterId && chain.FaultAfter is not null)
            .LastOrDefault(chain => chain.Last.Time < until && from < EndOfGapAfter(chain))?.FaultAfter;

    /// <summary>The steps that are lost after a chain are all of an earlier time than this.</summary>
    private DateTimeOffset EndOfGapAfter(StepChain chain)
    {
        Timeline timeline = Archive.Timelines.Single(one => one.Id == chain.Timeline);
        DateTimeOffset? next =
            timeline.Chains.FirstOrDefault(one => one.Last.Number > chain.Last.Number)?.Steps[0].Time;
        return next ?? new[] { timeline.Head?.CurrentAt ?? default, chain.Last.Time }.Max().AddMilliseconds(1);
    }

    private ArchiveMoment? FindLast(StepChain chain, DateTimeOffset at, bool takesFuture) =>
        chain.Steps.LastOrDefault(step => step.Time <= at && (takesFuture || !FutureDates.IsFuture(step.Time, _now)))
            is { } found
            ? new ArchiveMoment(chain, found)
            : null;
}
