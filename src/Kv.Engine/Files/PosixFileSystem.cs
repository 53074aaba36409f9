// Owns folders and files by direct system calls, each result checked (Sync law). Names become durable by
// syncing the folder, which .NET cannot do.
using System.Globalization;
using System.Text;
using Kv.Os;

namespace Kv.Engine.Files;

/// <summary>The real file system. Any thread may call it; one opened file has one writer.</summary>
public sealed class PosixFileSystem : IFileSystem
{
    /// <summary>The file whose lock is the folder's; it holds the holder's process id as text.</summary>
    public const string LockFileName = "LOCK";

    /// <summary>How the error for a locked directory begins.</summary>
    public const string InUse = "the directory is in use by process";

    /// <summary>Whether files use <see cref="FileCalls.SyncDataOrWeaker"/>. Only backups may.</summary>
    public bool AllowsWeakerSync { get; init; }

    public void CreateDirectory(string path)
    {
        string full = Path.GetFullPath(path);
        if (Directory.Exists(full))
        {
            return;
        }

        string? parent = Path.GetDirectoryName(Path.TrimEndingDirectorySeparator(full));
        if (!string.IsNullOrEmpty(parent))
        {
            CreateDirectory(parent);
        }

        if (ThisSystem.Files.CreateDirectory(full) is { Name: not SystemError.AlreadyExists } error)
        {
            throw new StorageException(full, SyncSites.FolderCreate, error.ToString());
        }

        if (!string.IsNullOrEmpty(parent))
        {
            SyncDirectory(parent, SyncSites.FolderCreate);
        }
    }

    public bool FileExists(string path) => File.Exists(path);

    public bool DirectoryExists(string path) => Directory.Exists(path);

    public IReadOnlyList<string> ListFiles(string directory)
    {
        try
        {
            List<string> names = [];
            foreach (string path in Directory.EnumerateFiles(directory))
            {
                names.Add(Path.GetFileName(path));
            }

            names.Sort(StringComparer.Ordinal);
            return names;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new StorageException(directory, SyncSites.FolderList, exception.Message);
        }
    }

    public IFile Open(string path, bool create) => create
        ? PosixFile.Open(path, OpenMode.CreateNew, SyncSites.FileCreate, AllowsWeakerSync)
        : PosixFile.Open(path, OpenMode.ReadWrite, SyncSites.FileOpen, AllowsWeakerSync);

    public void Rename(string from, string to)
    {
        if (ThisSystem.Files.Rename(from, to) is { } error)
        {
            throw new StorageException(from, SyncSites.FileRename, error.ToString());
        }
    }

    public void Delete(string path)
    {
        if (ThisSystem.Files.Delete(path) is { } error)
        {
            throw new StorageException(path, SyncSites.FileDelete, error.ToString());
        }
    }

    public void SyncDirectory(string path, string site)
    {
        using var folder = PosixFile.Open(path, OpenMode.Directory, site);
        folder.SyncDirectory(site);
    }

    public IDisposable LockDirectory(string path)
    {
        var held = PosixFile.Lock(path, isExclusive: true);
        try
        {
            held.Truncate(0, SyncSites.FolderLock);
            held.WriteAt(
                0,
                Encoding.ASCII.GetBytes(Environment.ProcessId.ToString(CultureInfo.InvariantCulture)),
                SyncSites.FolderLock);
            return held;
        }
        catch (StorageException failure) when (failure.IsDiskFull)
        {
            // The process id only serves messages, and a full store must hold the lock before it frees its reserve.
            return held;
        }
        catch
        {
            held.Dispose();
            throw;
        }
    }

    public long FreeBytes(string path)
    {
        try
        {
            return ThisSystem.Machine.SpaceOf(path).FreeBytes;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new StorageException(path, SyncSites.FolderList, exception.Message);
        }
    }
}
