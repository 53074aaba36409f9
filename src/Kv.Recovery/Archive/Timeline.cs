using Kv.Recovery.Backup;

namespace Kv.Recovery.Archive;

/// <summary>The open files of one timeline, as chains between the files that are missing or corrupt.</summary>
internal sealed class Timeline : IDisposable
{
    private readonly List<StepChain> _chains = [];
    private readonly List<DamagedBackupException> _faults = [];
    private List<StepFile> _open = [];

    private Timeline(TimelineId id, TimelineHead? head) => (Id, Head) = (id, head);

    public TimelineId Id { get; }

    /// <summary>Null = it is missing, or torn.</summary>
    public TimelineHead? Head { get; }

    public IReadOnlyList<StepChain> Chains => _chains;

    public IReadOnlyList<DamagedBackupException> Faults => _faults;

    /// <param name="directory">Has the files.</param>
    /// <param name="id">Of the timeline.</param>
    /// <param name="head">Read before the names were listed, since it is written after its step.</param>
    /// <param name="names">Of its files, in their order.</param>
    /// <param name="from">Earlier steps are not needed.</param>
    public static Timeline Open(
        ArchiveDirectory directory, TimelineId id, TimelineHead? head, IReadOnlyList<StepName> names, long from)
    {
        var timeline = new Timeline(id, head);
        try
        {
            long first = head?.First ?? (names.Count > 0 ? names[0].First : 1);
            timeline.Read(directory, names, Math.Max(first, from));
            return timeline;
        }
        catch
        {
            timeline.Dispose();
            throw;
        }
    }

    public void Dispose()
    {
        foreach (StepFile file in _chains.SelectMany(static chain => chain.Files).Concat(_open))
        {
            file.Dispose();
        }
    }

    private void Read(ArchiveDirectory directory, IReadOnlyList<StepName> names, long first)
    {
        long next = first;
        foreach (StepName name in names.Where(name => name.Last >= first))
        {
            if (name.First > next)
            {
                EndChain(Missing(directory, next, name.First - 1));
            }

            next = name.Last + 1;
            try
            {
                Add(directory, directory.Open(name));
            }
            catch (DamagedBackupException fault)
            {
                EndChain(fault);
            }
        }

        EndChain(Head?.Last >= next ? Missing(directory, next, Head.Last) : null);
    }

    private void Add(ArchiveDirectory directory, StepFile file)
    {
        if (_open is [.., var last]
            && (file.Name.First != last.Name.Last + 1 || file.Summary.PreviousStamp != last.Summary.Stamp))
        {
            EndChain(new DamagedBackupException(
                directory.PathOf(file.Name), "the file is intact, but does not continue the one before"));
        }

        _open.Add(file);
    }

    private DamagedBackupException Missing(ArchiveDirectory directory, long first, long last) =>
        new(directory.PathOf(new StepName(Id, first, last)), "the files with these steps are missing");

    /// <param name="fault">Null = the timeline has no further step.</param>
    private void EndChain(DamagedBackupException? fault)
    {
        if (_open is [.., var last])
        {
            bool isConfirmed = fault is null && Head?.Last == last.Name.Last;
            _chains.Add(new StepChain(_open)
            {
                FaultBefore = _faults.LastOrDefault(),
                FaultAfter = fault,
                CurrentAt = isConfirmed ? Head!.CurrentAt : last.Summary.Steps[^1].Time,
            });
            _open = [];
        }

        if (fault is not null)
        {
            _faults.Add(fault);
        }
    }
}
