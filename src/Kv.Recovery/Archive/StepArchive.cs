using Kv.Recovery.Backup;

namespace Kv.Recovery.Archive;

/// <summary>
/// The archived steps of a directory as they were when it was opened, with its restore points placed among them.
/// </summary>
internal sealed class StepArchive : IDisposable
{
    /// <summary>The service may merge or remove a file between the listing and its opening.</summary>
    private const int AttemptsMax = 5;

    private readonly List<Timeline> _timelines = [];
    private readonly List<DamagedBackupException> _faults = [];

    private StepArchive()
    {
    }

    /// <summary>The oldest first.</summary>
    public IReadOnlyList<Timeline> Timelines => _timelines;

    /// <summary>The oldest first.</summary>
    public IEnumerable<StepChain> Chains => _timelines.SelectMany(static timeline => timeline.Chains);

    /// <summary>The chains that have a restore point, so that their later steps can be restored.</summary>
    public IEnumerable<StepChain> Spans => Chains.Where(static chain => chain.Bases.Count > 0);

    /// <summary>What is known without reading rows.</summary>
    public IReadOnlyList<DamagedBackupException> Faults => _faults;

    /// <param name="directory">It need not exist.</param>
    /// <param name="backups">Those beside it.</param>
    /// <param name="from">Opens only this timeline, from this step on; null = all.</param>
    public static StepArchive Open(
        ArchiveDirectory directory, IEnumerable<CatalogEntry> backups, (TimelineId Timeline, long Step)? from = null)
    {
        for (int attempt = 1; ; attempt++)
        {
            IReadOnlyList<StepName> before = directory.ListSteps();
            var archive = new StepArchive();
            try
            {
                archive.Read(directory, from);
                if (archive._faults.Count == 0 || attempt == AttemptsMax || directory.ListSteps().SequenceEqual(before))
                {
                    archive.Place(backups);
                    return archive;
                }
            }
            catch
            {
                archive.Dispose();
                throw;
            }

            archive.Dispose();
        }
    }

    public void Dispose() => _timelines.ForEach(static timeline => timeline.Dispose());

    private void Read(ArchiveDirectory directory, (TimelineId Timeline, long Step)? from)
    {
        (TimelineId, TimelineHead?)[] heads =
        [
            .. directory.ListTimelines().Where(id => from is null || id == from.Value.Timeline)
                .Select(id => (id, directory.ReadHead(id))),
        ];
        ILookup<TimelineId, StepName> names = directory.ListSteps().ToLookup(static name => name.Timeline);
        foreach ((TimelineId id, TimelineHead? head) in heads)
        {
            _timelines.Add(Timeline.Open(directory, id, head, [.. names[id]], from?.Step ?? 0));
            _faults.AddRange(_timelines[^1].Faults);
        }
    }

    private void Place(IEnumerable<CatalogEntry> backups)
    {
        CatalogEntry[] points =
            [.. backups.Where(static entry => entry.IsUsablePoint).OrderBy(static entry => entry.Manifest!.RegionTime)];
        foreach ((StepChain chain, CatalogEntry point) in Chains.SelectMany(_ => points, ValueTuple.Create))
        {
            try
            {
                chain.Place(point.Folder, point.Manifest!);
            }
            catch (DamagedBackupException fault)
            {
                _faults.RemoveAll(known => known.File == fault.File);
                _faults.Add(fault);
            }
        }
    }
}
