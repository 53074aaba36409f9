// Judges an archive: it has one timeline without a gap, and each step that can be restored gives the rows of that
// step's view, with their revisions, TTLs and sequences (Archive law).
using System.Text;
using Kv.Client;
using Kv.Client.Core;
using Kv.Recovery.Archive;
using Kv.Recovery.Backup;

namespace Kv.Simulation.Standby;

internal sealed class ArchiveBook(
    ArchiveDirectory directory, IReadOnlyList<CatalogEntry> points, SimPrimary primary, Action<string> problem)
{
    /// <summary>A step is judged again from another base, and after its file was merged.</summary>
    private readonly HashSet<(long Step, string Base, StepName File)> _judged = [];

    public int JudgedCount => _judged.Count;

    public void Judge()
    {
        using var archive = StepArchive.Open(directory, points);
        if (archive.Faults is [var fault, ..])
        {
            string steps = string.Join(' ', directory.ListSteps().Select(static name => $"{name.First}-{name.Last}"));
            problem($"the archive has a fault: {fault.Message}; it has {steps}, and {archive.Timelines[^1].Head}");
        }

        if (archive.Timelines.Any(static timeline => timeline.Id.Number > 1))
        {
            problem("the archive has begun a new timeline, although the cluster has kept its history");
        }

        foreach (StepChain span in archive.Spans)
        {
            foreach (ArchivedStep step in span.Steps.Where(step => span.BaseOf(step.Number) is not null))
            {
                Judge(new ArchiveMoment(span, step));
            }
        }
    }

    private static string[] Describe(IEnumerable<KvViewRow> rows, DateTimeOffset time) =>
    [
        .. rows.Select(row => Replay.AsOf(LeasedRows.AsDataUnlessLock(row, time), time))
            .Where(static row => !RowDiff.IsEmpty(row))
            .Select(static row => $"{Convert.ToHexString(row.Key.Span)} at {row.Revision} until {row.Expires:O} "
                + $"lease {row.Lease} next {row.Sequence}: {Encoding.Latin1.GetString((row.Value ?? default).Span)}"),
    ];

    private void Judge(ArchiveMoment moment)
    {
        (StepChain span, long number) = (moment.Chain, moment.Step.Number);
        var key = (number, moment.Base!.Folder, span.FilesOf(number, number).Single().Name);
        if (_judged.Contains(key)
            || !primary.Truths.TryGetValue($"{new KvCursor(0, span.RevisionsOf(number))}", out ViewTruth? truth))
        {
            return;
        }

        // A later view may have had the same revisions.
        DateTimeOffset time = truth.RegionTime > moment.Step.RegionTime ? truth.RegionTime : moment.Step.RegionTime;
        string[] expected = Describe(truth.Rows.Select(static row => ViewReader.Convert(row)), time);
        string[] actual =
            Describe(moment.Open(directory.Reading).ReadRangeAsync(KvRange.All).ToBlockingEnumerable(), time);
        _judged.Add(key);
        if (!expected.SequenceEqual(actual))
        {
            problem($"the archive lacks {expected.Except(actual).FirstOrDefault()} and has "
                + $"{actual.Except(expected).FirstOrDefault()} at step {number}");
        }
    }
}
