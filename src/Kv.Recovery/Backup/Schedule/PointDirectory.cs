using Kv.Engine.Files;
using Kv.Recovery.Archive;

namespace Kv.Recovery.Backup.Schedule;

/// <summary>The directory of scheduled backups. Change it only under <see cref="ScheduleState.LockAsync"/>.</summary>
internal sealed class PointDirectory(IFileSystem files, string folder)
{
    public string Folder => folder;

    public void Create() => files.CreateDirectory(folder);

    /// <summary>The finished backups that the schedule has taken.</summary>
    public IEnumerable<CatalogEntry> ReadScheduled() => ReadFinished().Where(static entry => IsScheduled(entry.Folder));

    /// <summary>Why some of those cannot be restored.</summary>
    public IEnumerable<string> ReadFaults() => ReadScheduled().Where(static entry => entry.Fault is not null)
        .Select(static entry => $"{entry.Folder} stays until you repair or remove it: {entry.Fault}");

    /// <summary>All finished backups, the oldest first.</summary>
    public IReadOnlyList<StoredPoint> ReadPoints()
    {
        CatalogEntry[] entries = ReadFinished();
        using var archive = StepArchive.Open(ArchiveDirectory.ForReading(folder), entries);
        HashSet<string> bases = [.. StepRetention.FindNeededPoints(archive)];
        return [.. entries.Select(one => PointOf(one, entries) with { IsBaseOfSteps = bases.Contains(one.Folder) })];
    }

    /// <summary>A name that no directory has, even if the clock has been set back.</summary>
    public string NewName(DateTimeOffset time, bool isDifferential)
    {
        while (Path.Exists(PathOf(PointName.Of(time, isDifferential: false)))
            || Path.Exists(PathOf(PointName.Of(time, isDifferential: true))))
        {
            time = time.AddSeconds(1);
        }

        return PointName.Of(time, isDifferential);
    }

    public string PathOf(string name) => Path.Combine(folder, name);

    /// <summary>From now on the backup does not take the place of a good one.</summary>
    public static void MarkCorrupt(string path) =>
        File.WriteAllText(Path.Combine(path, BackupFormat.CorruptName), "");

    /// <summary>Removes what failed runs and interrupted removals have left.</summary>
    public void RemoveUnfinished()
    {
        foreach (string path in Directory.GetDirectories(folder).Where(IsScheduled))
        {
            if (files.FileExists(Path.Combine(path, BackupFormat.UnfinishedName)) && !IsFinished(path))
            {
                DeleteUnfinished(path);
            }
        }
    }

    /// <summary>
    /// Wherever it is interrupted, each backup that still has its manifest can be restored. A backup that cannot be
    /// removed keeps only its base; the first such failure is thrown at the end.
    /// </summary>
    public void Remove(IEnumerable<StoredPoint> points)
    {
        var needed = new HashSet<string?>(StringComparer.Ordinal);
        Exception? failure = null;
        foreach (StoredPoint point in points.OrderBy(static point => point.BaseName is null))
        {
            try
            {
                if (!needed.Contains(point.Name))
                {
                    Delete(PathOf(point.Name));
                }
            }
            catch (Exception e) when (e is StorageException or IOException or UnauthorizedAccessException)
            {
                needed.Add(point.BaseName);
                failure ??= e;
            }
        }

        if (failure is not null)
        {
            throw RecoveryException.Failure(FileFailures.Explain(failure) ?? failure.Message, failure);
        }
    }

    private static bool IsScheduled(string path) =>
        PointName.TimeOf(Path.GetFileName(path)) is not null && new DirectoryInfo(path).LinkTarget is null;

    private static StoredPoint PointOf(CatalogEntry entry, CatalogEntry[] all) => new()
    {
        Name = Path.GetFileName(entry.Folder),
        ClusterId = entry.Manifest?.ClusterId ?? 0,
        Time = entry.Manifest?.Time ?? default,
        Revision = entry.Manifest?.Regions.Select(static region => region.Revision).DefaultIfEmpty().Max() ?? 0,
        IsCorrupt = entry.IsMarkedCorrupt,
        BaseName = Path.GetFileName(BaseOf(entry, all)?.Folder),
        Exemption = entry switch
        {
            { Fault: { } fault } => $"it cannot be restored, so a person has to decide: {fault}",
            { Manifest.Range: null } when IsScheduled(entry.Folder) => null,
            _ => "the schedule has not taken it",
        },
    };

    private static CatalogEntry? BaseOf(CatalogEntry entry, CatalogEntry[] all)
    {
        if (entry.Manifest is { } manifest)
        {
            // Of two copies of a base, the one that the differential names.
            return all.Where(other => manifest.Base?.Is(other.Manifest) == true)
                .MaxBy(other => RealPath.Of(other.Folder) == manifest.Base!.PathFrom(entry.Folder));
        }

        // Its manifest may be readable again, or by a newer kvctl. Its base was the newest full backup before it.
        return !PointName.IsDifferential(entry.Folder) ? null : all
            .Where(other => IsScheduled(other.Folder) && !PointName.IsDifferential(other.Folder)
                && string.CompareOrdinal(other.Folder, entry.Folder) < 0)
            .MaxBy(static other => other.Folder, StringComparer.Ordinal);
    }

    private CatalogEntry[] ReadFinished() =>
        [.. BackupCatalog.Read(new ReadOnlyFileSystem(), folder).Where(static entry => !entry.IsUnfinished)];

    private bool IsFinished(string path) => files.FileExists(Path.Combine(path, BackupFormat.ManifestName));

    private void Delete(string path)
    {
        files.Rename(Path.Combine(path, BackupFormat.ManifestName), Path.Combine(path, BackupFormat.UnfinishedName));
        files.SyncDirectory(path, SyncSites.BackupSync);
        DeleteUnfinished(path);
    }

    /// <summary>The file that marks it as unfinished goes last.</summary>
    private void DeleteUnfinished(string path)
    {
        foreach (string inner in Directory.GetDirectories(path))
        {
            Directory.Delete(inner, recursive: true);
        }

        foreach (string name in files.ListFiles(path).OrderBy(static name => name == BackupFormat.UnfinishedName))
        {
            files.Delete(Path.Combine(path, name));
        }

        Directory.Delete(path);
    }
}
