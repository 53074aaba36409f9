// Owns the names in the directory of steps. Invariants: a file of steps gets its name when it is durable, and never
// changes; a timeline's head names no step that is not durable, and names its removal before that happens.
using Kv.Engine.Files;
using Kv.Recovery.Backup;

namespace Kv.Recovery.Archive;

/// <summary>Thread-safe.</summary>
/// <param name="files">For changes.</param>
/// <param name="reading">For reads. It must not keep others from reading.</param>
/// <param name="parent">The directory of the restore points.</param>
internal sealed class ArchiveDirectory(IFileSystem files, IFileSystem reading, string parent)
{
    private readonly Lock _lock = new();

    public string Parent => parent;

    public string Folder { get; } = Path.Combine(parent, StepFormat.FolderName);

    public IFileSystem Reading => reading;

    public long FreeBytes => files.FreeBytes(Folder);

    public static ArchiveDirectory ForReading(string parent)
    {
        var files = new ReadOnlyFileSystem();
        return new ArchiveDirectory(files, files, parent);
    }

    /// <summary>The backups beside the steps.</summary>
    public IReadOnlyList<CatalogEntry> ReadBackups() => BackupCatalog.Read(reading, parent);

    public string PathOf(StepName name) => Path.Combine(Folder, name.ToString());

    /// <summary>In their order, without those that a merged file covers.</summary>
    public IReadOnlyList<StepName> ListSteps()
    {
        List<StepName> names = [];
        foreach (StepName name in ListAllSteps().OrderBy(static one => (one.Timeline.Value, one.First, -one.Last)))
        {
            if (names is not [.., var last] || !last.Covers(name))
            {
                names.Add(name);
            }
        }

        return names;
    }

    /// <summary>The oldest first, also those that have only a head.</summary>
    public IReadOnlyList<TimelineId> ListTimelines() =>
    [
        .. ListFiles()
            .Select(static name => name.EndsWith(TimelineHead.Suffix, StringComparison.Ordinal)
                ? TimelineId.Parse(name[..^TimelineHead.Suffix.Length])
                : StepName.Parse(name)?.Timeline)
            .OfType<TimelineId>().Distinct().OrderBy(static id => id.Value),
    ];

    /// <inheritdoc cref="StepFile.Open"/>
    public StepFile Open(StepName name) => StepFile.Open(reading, Folder, name);

    public long BytesOf(StepName name)
    {
        using IFile file = reading.Open(PathOf(name), create: false);
        return file.Length;
    }

    /// <summary>Null = it is missing, or torn.</summary>
    public TimelineHead? ReadHead(TimelineId timeline)
    {
        if (!reading.FileExists(HeadPathOf(timeline)))
        {
            return null;
        }

        using IFile file = reading.Open(HeadPathOf(timeline), create: false);
        Span<byte> bytes = stackalloc byte[TimelineHead.Bytes + 1];
        return TimelineHead.Decode(bytes[..file.ReadAt(0, bytes)]);
    }

    /// <summary>Creates the directory, and takes its lock.</summary>
    /// <exception cref="StorageException">Also if another service has the lock.</exception>
    public IDisposable Lock()
    {
        files.CreateDirectory(Folder);
        return files.LockDirectory(Folder);
    }

    /// <summary>Removes what a service has left that was killed while it wrote, merged or removed.</summary>
    public void RemoveLeftovers()
    {
        foreach (string name in ListFiles().Where(static name => Path.GetExtension(name) == BackupFormat.PartSuffix))
        {
            files.Delete(Path.Combine(Folder, name));
        }

        // The merged file's name must be durable before its sources go.
        files.SyncDirectory(Folder, SyncSites.BackupSync);
        Delete(ListAllSteps().Except(ListSteps()));
        foreach (TimelineId timeline in ListTimelines())
        {
            RemoveBefore(timeline, ReadHead(timeline)?.First ?? 0);
        }
    }

    public StepFileWriter Begin(StepName name, ArchiveOptions options) =>
        new(files, $"{PathOf(name)}.{options.Process}{BackupFormat.PartSuffix}", name.First, options.BlockBytes);

    /// <summary>Adds a finished step. False = another service has written since the step before.</summary>
    public bool TryAppend(StepFileWriter writer, StepName name, DateTimeOffset time)
    {
        lock (_lock)
        {
            // A network share may have no locks.
            bool follows = ListSteps() is not [.., var newest] ? name.First == 1
                : name.First == 1 ? newest.Timeline.Number < name.Timeline.Number
                : newest.Timeline == name.Timeline && newest.Last == name.First - 1;
            if (!follows || ReadHead(name.Timeline)?.HasEnded == true)
            {
                return false;
            }

            Name(writer, name);
            ChangeHead(name.Timeline, head => head with { Last = name.Last, CurrentAt = time }, isDurable: false);
            return true;
        }
    }

    /// <summary>Notes that the cluster has had no change since a step.</summary>
    public void Confirm(TimelineId timeline, long step, DateTimeOffset time) => ChangeHead(
        timeline, head => head.Last > step ? head : head with { Last = step, CurrentAt = time }, isDurable: false);

    /// <summary>Gives a copy without heads its own, so that a later loss of a file is noticed.</summary>
    public void WriteHeads()
    {
        using var archive = StepArchive.Open(this, backups: []);
        foreach (StepChain chain in archive.Chains)
        {
            Confirm(chain.Timeline, chain.Last.Number, chain.Last.Time);
        }
    }

    public void End(TimelineId timeline) =>
        ChangeHead(timeline, static head => head with { HasEnded = true }, isDurable: true);

    /// <summary>Puts a merged file in the place of its sources.</summary>
    public void Replace(IEnumerable<StepName> sources, StepFileWriter writer, StepName merged)
    {
        Name(writer, merged);
        Delete(sources);
    }

    /// <summary>Removes the timeline's files that have only earlier steps, and its head with the last one.</summary>
    public void RemoveBefore(TimelineId timeline, long step)
    {
        StepName[] own = [.. ListSteps().Where(name => name.Timeline == timeline)];
        StepName[] removed = Array.FindAll(own, name => name.Last < step);
        if (removed is [.., var last])
        {
            // The next head may be torn, and would then name the files that a power cut has brought back.
            lock (_lock)
            {
                long first = last.Last + 1;
                ChangeHead(timeline, head => head with { First = Math.Max(head.First, first) }, isDurable: true);
                Delete(removed);
                files.SyncDirectory(Folder, SyncSites.BackupSync);
            }
        }

        if (removed.Length == own.Length && ReadHead(timeline)?.Last < step)
        {
            files.SyncDirectory(Folder, SyncSites.BackupSync);
            files.Delete(HeadPathOf(timeline));
        }
    }

    private IReadOnlyList<string> ListFiles() => reading.DirectoryExists(Folder) ? reading.ListFiles(Folder) : [];

    private IEnumerable<StepName> ListAllSteps() => ListFiles().Select(StepName.Parse).OfType<StepName>();

    private string HeadPathOf(TimelineId timeline) => Path.Combine(Folder, timeline + TimelineHead.Suffix);

    private void Name(StepFileWriter writer, StepName name)
    {
        files.Rename(writer.Path, PathOf(name));
        files.SyncDirectory(Folder, SyncSites.BackupSync);
    }

    private void Delete(IEnumerable<StepName> names)
    {
        foreach (StepName name in names.ToList())
        {
            files.Delete(PathOf(name));
        }
    }

    private void ChangeHead(TimelineId timeline, Func<TimelineHead, TimelineHead> change, bool isDurable)
    {
        lock (_lock)
        {
            TimelineHead head = change(ReadHead(timeline) ?? NewHead(timeline));
            string part = HeadPathOf(timeline) + BackupFormat.PartSuffix;
            if (files.FileExists(part))
            {
                files.Delete(part);
            }

            using (IFile file = files.Open(part, create: true))
            {
                file.WriteAt(0, head.Encode().Span, SyncSites.BackupWrite);
                if (isDurable)
                {
                    file.SyncData(SyncSites.BackupSync);
                }
            }

            files.Rename(part, HeadPathOf(timeline));
            if (isDurable)
            {
                files.SyncDirectory(Folder, SyncSites.BackupSync);
            }
        }
    }

    private TimelineHead NewHead(TimelineId timeline)
    {
        long first = ListSteps().Where(name => name.Timeline == timeline).Select(static name => name.First)
            .FirstOrDefault(1);
        return new TimelineHead(first, Last: first - 1, DateTimeOffset.UnixEpoch, HasEnded: false);
    }
}
