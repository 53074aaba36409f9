using Kv.Engine.Files;

namespace Kv.Recovery.Backup;

/// <summary>
/// Writes the folder of a backup. The manifest comes last, when all else is durable: a folder without one is not
/// finished, wherever the work or the power ended.
/// </summary>
internal sealed class BackupWriter : IDisposable
{
    private readonly IFileSystem _files;
    private readonly string _folder;
    private readonly Guid _backup;
    private readonly IDisposable _lock;

    private BackupWriter(IFileSystem files, string folder, Guid backup, IDisposable folderLock) =>
        (_files, _folder, _backup, _lock) = (files, folder, backup, folderLock);

    /// <summary>
    /// Begins a backup in a folder that holds nothing else; <paramref name="manifest"/> names the regions that an
    /// earlier run has finished. What else that run has left is removed.
    /// </summary>
    /// <exception cref="StorageException">Also when another process writes there.</exception>
    public static BackupWriter Begin(IFileSystem files, string folder, BackupManifest manifest)
    {
        files.CreateDirectory(folder);
        var writer = new BackupWriter(files, folder, manifest.Id, files.LockDirectory(folder));
        try
        {
            writer.Save(manifest, BackupFormat.UnfinishedName);
            HashSet<string> kept =
            [
                BackupFormat.UnfinishedName, .. manifest.Regions.Select(
                    static region => BackupFormat.FileName(region.Number)),
            ];
            foreach (string name in files.ListFiles(folder))
            {
                if (BackupFormat.IsName(name) && !kept.Contains(name))
                {
                    files.Delete(Path.Combine(folder, name));
                }
            }

            return writer;
        }
        catch
        {
            writer.Dispose();
            throw;
        }
    }

    public RegionFileWriter Open(BackupRegion region) => new(_files, _folder, _backup, region);

    /// <summary>Removes what was written of these regions, finished or not.</summary>
    public void Remove(IEnumerable<int> regions)
    {
        foreach (string name in regions.Select(BackupFormat.FileName))
        {
            DeleteIfThere(name + BackupFormat.PartSuffix);
            DeleteIfThere(name);
        }
    }

    /// <summary>Notes what is finished so far, for a later run.</summary>
    public void Keep(BackupManifest manifest) => Save(manifest, BackupFormat.UnfinishedName);

    /// <summary>From now on the backup is whole.</summary>
    public void Finish(BackupManifest manifest)
    {
        Save(manifest, BackupFormat.ManifestName);
        DeleteIfThere(BackupFormat.UnfinishedName);
        DeleteIfThere(PosixFileSystem.LockFileName);
    }

    /// <summary>Removes the files of a backup that no later run could finish.</summary>
    public void Discard()
    {
        foreach (string name in _files.ListFiles(_folder).Where(BackupFormat.IsName))
        {
            DeleteIfThere(name);
        }

        DeleteIfThere(PosixFileSystem.LockFileName);
    }

    public void Dispose() => _lock.Dispose();

    private void Save(BackupManifest manifest, string name)
    {
        // What it names is durable before it is.
        _files.SyncDirectory(_folder, SyncSites.BackupSync);
        string final = Path.Combine(_folder, name);
        string part = final + BackupFormat.PartSuffix;
        DeleteIfThere(name + BackupFormat.PartSuffix);
        using (IFile file = _files.Open(part, create: true))
        {
            file.WriteAt(0, ManifestJson.Write(manifest).Span, SyncSites.BackupWrite);
            file.SyncData(SyncSites.BackupSync);
        }

        _files.Rename(part, final);
        _files.SyncDirectory(_folder, SyncSites.BackupSync);
    }

    private void DeleteIfThere(string name)
    {
        if (_files.FileExists(Path.Combine(_folder, name)))
        {
            _files.Delete(Path.Combine(_folder, name));
        }
    }
}
