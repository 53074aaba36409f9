// Owns the space of an archive: it merges small files, and removes old steps. Invariant: age removes no step that a
// kept moment needs. Only a lack of space does, and then the oldest goes first (Archive law).
using Kv.Client;
using Kv.Engine.Files;
using Kv.Recovery.Backup;
using Kv.Recovery.Text;

namespace Kv.Recovery.Archive;

/// <summary>Thread-safe.</summary>
/// <param name="directory">Has the steps.</param>
/// <param name="readBackups">Lists the backups beside them.</param>
/// <param name="options">Has the limits.</param>
internal sealed class ArchiveKeeper(
    ArchiveDirectory directory, Func<IReadOnlyList<CatalogEntry>> readBackups, ArchiveOptions options)
{
    /// <summary>Stays free beside the next restore point, so that heads can still be written.</summary>
    private const long SpareBytes = 4 << 20;

    private readonly Lock _lock = new();

    /// <summary>The files that a merge has found to be corrupt.</summary>
    private readonly HashSet<string> _corrupt = new(StringComparer.Ordinal);

    private IReadOnlyList<DamagedBackupException> _loggedFaults = [];
    private bool _hasLackedSpace;
    private long _bytes;
    private long _reserveBytes = SpareBytes;

    public void OnAdded(long bytes) => Interlocked.Add(ref _bytes, bytes);

    /// <summary>Removes the oldest steps until the next one fits.</summary>
    /// <param name="pendingBytes">What has been written of it.</param>
    /// <exception cref="RecoveryException">It would take the space of the next restore point.</exception>
    public void RequireRoom(long pendingBytes)
    {
        if (ExcessBytes(pendingBytes) > 0)
        {
            RemoveOldest(pendingBytes);
            if (directory.FreeBytes < Interlocked.Read(ref _reserveBytes))
            {
                throw RecoveryException.Failure(
                    $"the disk of {directory.Parent} has less free space than the next restore point needs, which is "
                        + $"{QuantityText.Bytes((ulong)Interlocked.Read(ref _reserveBytes))}; add space");
            }
        }
    }

    /// <param name="mayMerge">False while an upload reads the files.</param>
    public void Review(Func<bool> mayMerge)
    {
        IReadOnlyList<CatalogEntry> backups = readBackups();
        Interlocked.Exchange(ref _reserveBytes, SpareBytes + BytesOfNextPoint(backups));
        lock (_lock)
        {
            (TimelineId, long)[] firstKept;
            using (var archive = StepArchive.Open(directory, backups))
            {
                firstKept = [.. StepRetention.FindFirstKept(archive, backups, options.Keep)];
                LogNew(archive.Faults);
            }

            foreach ((TimelineId timeline, long step) in firstKept)
            {
                directory.RemoveBefore(timeline, step);
            }

            Interlocked.Exchange(ref _bytes, directory.ListSteps().Sum(directory.BytesOf));
        }

        if (ExcessBytes(pendingBytes: 0) > 0)
        {
            RemoveOldest(pendingBytes: 0);
        }

        while (mayMerge() && TryMerge())
        {
            // The lock is free between two merges, so that no step waits for many.
        }
    }

    private void LogNew(IReadOnlyList<DamagedBackupException> faults)
    {
        foreach (DamagedBackupException fault in
            faults.ExceptBy(_loggedFaults.Select(static one => one.File), static one => one.File))
        {
            options.Log($"the archive has a fault, which an off-site copy of the file can repair: {fault.Message}");
        }

        _loggedFaults = faults;
    }

    private long ExcessBytes(long pendingBytes) => Math.Max(
        Interlocked.Read(ref _bytes) + pendingBytes - options.BytesMax,
        Interlocked.Read(ref _reserveBytes) - directory.FreeBytes);

    /// <summary>The newest file stays, since the next step continues it.</summary>
    private void RemoveOldest(long pendingBytes)
    {
        lock (_lock)
        {
            // A twentieth more, so that not every step has to remove one.
            long wanted = ExcessBytes(pendingBytes) + (Interlocked.Read(ref _bytes) / 20);
            List<StepName> removed = [];
            foreach (StepName name in directory.ListSteps().SkipLast(1).TakeWhile(_ => wanted > 0))
            {
                long bytes = directory.BytesOf(name);
                wanted -= bytes;
                OnAdded(-bytes);
                removed.Add(name);
            }

            if (removed.Count > 0 && !_hasLackedSpace)
            {
                _hasLackedSpace = true;
                options.Log("removing the oldest steps before their time: --size-max is reached, or the disk is full");
            }

            foreach (IGrouping<TimelineId, StepName> ofTimeline in removed.GroupBy(static name => name.Timeline))
            {
                directory.RemoveBefore(ofTimeline.Key, ofTimeline.Last().Last + 1);
            }
        }
    }

    /// <summary>A quarter more than the newest full backup, less what a running backup has written already.</summary>
    private long BytesOfNextPoint(IReadOnlyList<CatalogEntry> backups)
    {
        long full = backups.LastOrDefault(static entry => entry.Manifest is { Base: null, Range: null })
            ?.Manifest!.FileBytes ?? 0;
        IFileSystem files = directory.Reading;
        long written = backups.Where(static entry => entry.IsUnfinished)
            .SelectMany(entry => files.ListFiles(entry.Folder).Select(name => Path.Combine(entry.Folder, name)))
            .Sum(path =>
            {
                using IFile file = files.Open(path, create: false);
                return file.Length;
            });
        return Math.Max(0, full + (full / 4) - written);
    }

    private bool TryMerge()
    {
        lock (_lock)
        {
            if (FindRun() is not { } run || directory.FreeBytes < SpareBytes + (2 * run.Sum(directory.BytesOf)))
            {
                return false;
            }

            try
            {
                Merge(run);
            }
            catch (DamagedBackupException fault)
            {
                options.Log($"a file of steps is corrupt: {fault.Message}");
                return _corrupt.Add(fault.File);
            }

            return true;
        }
    }

    /// <summary>The first run of small files with one step each that is complete; null = there is none.</summary>
    private List<StepName>? FindRun()
    {
        List<StepName> run = [];
        long runBytes = 0;
        foreach (StepName name in directory.ListSteps())
        {
            bool isFull = run.Count >= options.MergeCount || runBytes >= options.MergeBytes;
            bool isSmall = name.First == name.Last && !_corrupt.Contains(directory.PathOf(name))
                && directory.BytesOf(name) < options.MergeBytes / 4;
            bool follows = run is [.., var last] && name.Timeline == last.Timeline && name.First == last.Last + 1;
            if (isFull || !isSmall || !follows)
            {
                // A file follows, so the archive's newest one is never merged.
                if (run.Count > 1)
                {
                    return run;
                }

                run.Clear();
                runBytes = 0;
            }

            if (isSmall)
            {
                run.Add(name);
                runBytes += directory.BytesOf(name);
            }
        }

        return null;
    }

    private void Merge(List<StepName> run)
    {
        var merged = new StepName(run[0].Timeline, run[0].First, run[^1].Last);
        using StepFileWriter writer = directory.Begin(merged, options);
        List<StepFile> sources = [];
        try
        {
            foreach (StepName name in run)
            {
                sources.Add(directory.Open(name));
                if (sources is [.., var before, var file] && file.Summary.PreviousStamp != before.Summary.Stamp)
                {
                    throw new DamagedBackupException(directory.PathOf(name), "it does not continue the file before");
                }
            }

            foreach (StepRow row in StepMerge.Read(sources, KvRange.All))
            {
                writer.Add(row);
            }

            StepSummary summary = sources[0].Summary with
            {
                Name = merged,
                Stamp = sources[^1].Summary.Stamp,
                Steps = [.. sources.SelectMany(static file => file.Summary.Steps)],
                Clears = [.. sources.SelectMany(static file => file.Summary.Clears)],
            };
            writer.Finish(summary, sources.SelectMany(static file => file.ReadRevisions()));
        }
        finally
        {
            sources.ForEach(static file => file.Dispose());
        }

        directory.Replace(run, writer, merged);
    }
}
