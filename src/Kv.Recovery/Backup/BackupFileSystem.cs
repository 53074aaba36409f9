using Kv.Engine.Files;

namespace Kv.Recovery.Backup;

/// <summary>
/// The file system that backups are written to. Unlike a store's, it may be a network share that cannot sync or lock a
/// directory. Its server makes names durable by itself, and <c>verify</c> finds the files of a second writer.
/// </summary>
internal sealed class BackupFileSystem(IFileSystem files) : IFileSystem
{
    public BackupFileSystem()
        : this(new PosixFileSystem { AllowsWeakerSync = true })
    {
    }

    public void CreateDirectory(string path)
    {
        string full = Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));
        if (!files.DirectoryExists(full) && Path.GetDirectoryName(full) is { } parent)
        {
            CreateDirectory(parent);
        }

        try
        {
            files.CreateDirectory(full);
        }
        catch (StorageException e) when (IsUnsupported(e) && files.DirectoryExists(full))
        {
            // Only the sync of its parent has failed.
        }
    }

    public void SyncDirectory(string path, string site)
    {
        try
        {
            files.SyncDirectory(path, site);
        }
        catch (StorageException e) when (IsUnsupported(e))
        {
            // The share has no such operation.
        }
    }

    public IDisposable LockDirectory(string path)
    {
        try
        {
            return files.LockDirectory(path);
        }
        catch (StorageException e) when (IsUnsupported(e))
        {
            return Stream.Null;
        }
    }

    public bool FileExists(string path) => files.FileExists(path);

    public bool DirectoryExists(string path) => files.DirectoryExists(path);

    public IReadOnlyList<string> ListFiles(string directory) => files.ListFiles(directory);

    public IFile Open(string path, bool create) => files.Open(path, create);

    public void Rename(string from, string to) => files.Rename(from, to);

    public void Delete(string path) => files.Delete(path);

    public long FreeBytes(string path) => files.FreeBytes(path);

    private static bool IsUnsupported(StorageException failure) =>
        failure.Error.Split(' ')[0] is "EINVAL" or "EOPNOTSUPP" or "ENOSYS" or "ENOLCK";
}
