using Kv.Engine.Files;
using Kv.Os;

namespace Kv.Recovery.Backup;

/// <summary>A directory of a <see cref="BackupCatalog"/>.</summary>
/// <param name="Folder">Its path.</param>
/// <param name="Manifest">Null = it cannot be read.</param>
/// <param name="Fault">Why it cannot be restored; null = it can, unless its rows are corrupt.</param>
internal sealed record CatalogEntry(string Folder, BackupManifest? Manifest, string? Fault)
{
    /// <summary>It is known to have no manifest.</summary>
    public bool IsUnfinished { get; init; }

    /// <summary>A scheduled run has found its rows to be corrupt.</summary>
    public bool IsMarkedCorrupt { get; init; }

    public bool IsUsablePoint => this is { Manifest.IsRestorePoint: true, Fault: null, IsMarkedCorrupt: false };
}

/// <summary>The backups in the subdirectories of one directory, known by their manifests alone.</summary>
internal static class BackupCatalog
{
    /// <summary>The oldest first, then those without a readable manifest.</summary>
    public static IReadOnlyList<CatalogEntry> Read(IFileSystem files, string parent)
    {
        if (!files.DirectoryExists(parent))
        {
            throw RecoveryException.Failure($"{parent} is not a directory");
        }

        CatalogEntry[] entries = [.. FoldersIn(files, parent).Select(folder => ReadEntry(files, folder))];
        HashSet<(Guid, uint)> present =
        [
            .. entries.Select(static entry => entry.Manifest).OfType<BackupManifest>()
                .Select(static manifest => (manifest.Id, manifest.Checksum)),
        ];
        return
        [
            .. entries.Select(entry => WithBaseFault(files, entry, present))
                .OrderBy(static entry => entry.Manifest?.PointTime ?? DateTimeOffset.MaxValue),
        ];
    }

    /// <summary>The backups that show the whole cluster at one moment, each named by its directory.</summary>
    /// <param name="entries">All backups of a directory.</param>
    /// <param name="parent">That directory.</param>
    /// <param name="warn">Receives each directory that may be a restore point, but cannot be read.</param>
    public static PointCandidate[] PointsOf(IReadOnlyList<CatalogEntry> entries, string parent, Action<string> warn)
    {
        CatalogEntry[] unread = [.. entries.Where(static entry => entry is { Manifest: null, IsUnfinished: false })];
        foreach (CatalogEntry entry in unread)
        {
            warn($"a backup is left out: {entry.Fault}");
        }

        CatalogEntry[] points = [.. entries.Where(static entry => entry.Manifest is { IsRestorePoint: true })];
        if (points.Length == 0)
        {
            throw RecoveryException.Failure(unread.Length > 0
                ? $"{parent} holds no restore point that can be read"
                : $"{parent} holds no restore point; --at needs the directory whose subdirectories are the backups");
        }

        return Array.ConvertAll(points, static point => new PointCandidate(
            point.Folder, point.Manifest!.ClusterId, point.Manifest.Date,
            () => Task.FromResult(point.Manifest.RowCount))
        {
            Order = point.Manifest.RegionTime,
            Term = point.Manifest.Term,
            Partners = point.Manifest.Partners,
        });
    }

    /// <summary>Where the base of a differential is now: at its recorded path, or beside the differential.</summary>
    public static string? FindBase(IFileSystem files, string folder, BackupBase wanted)
    {
        string parent = Path.GetFullPath(Path.Combine(folder, ".."));
        return FoldersIn(files, parent).Prepend(wanted.PathFrom(folder))
            .FirstOrDefault(candidate => wanted.Is(ReadEntry(files, candidate).Manifest));
    }

    private static IEnumerable<string> FoldersIn(IFileSystem files, string parent)
    {
        foreach (string folder in Directory.EnumerateDirectories(parent).Order(StringComparer.Ordinal))
        {
            if (files.FileExists(Path.Combine(folder, BackupFormat.ManifestName))
                || files.FileExists(Path.Combine(folder, BackupFormat.UnfinishedName))
                || (!CommonFiles.IsSystemEntry(Path.GetFileName(folder)) && IsClosed(folder)))
            {
                yield return folder;
            }
        }
    }

    /// <summary>Whether a permission hides what the directory holds, as after a backup by root.</summary>
    private static bool IsClosed(string folder)
    {
        try
        {
            FileFailures.RequireAccess(Path.Combine(folder, BackupFormat.ManifestName));
            return false;
        }
        catch (UnauthorizedAccessException)
        {
            return true;
        }
    }

    private static CatalogEntry ReadEntry(IFileSystem files, string folder)
    {
        if (!files.FileExists(Path.Combine(folder, BackupFormat.ManifestName)))
        {
            return IsClosed(folder)
                ? new CatalogEntry(folder, Manifest: null, $"this user has no permission to read {folder}")
                : new CatalogEntry(folder, Manifest: null, "it is not finished") { IsUnfinished = true };
        }

        try
        {
            BackupManifest manifest = FinishedBackup.ReadManifest(files, folder, BackupFormat.ManifestName);
            return new CatalogEntry(folder, manifest, Fault: null)
            {
                IsMarkedCorrupt = files.FileExists(Path.Combine(folder, BackupFormat.CorruptName)),
            };
        }
        catch (RecoveryException e)
        {
            return new CatalogEntry(folder, Manifest: null, e.Message);
        }
    }

    private static CatalogEntry WithBaseFault(IFileSystem files, CatalogEntry entry, HashSet<(Guid, uint)> present)
    {
        if (entry.Manifest?.Base is not { } wanted || present.Contains((wanted.Id, wanted.Checksum)))
        {
            return entry;
        }

        return wanted.Is(ReadEntry(files, wanted.PathFrom(entry.Folder)).Manifest)
            ? entry
            : entry with { Fault = "its base is missing" };
    }
}
