// Owns a view of real files that nobody can change through it: opening a raft log writes, and who only wants to look
// must not. Files are opened for reading; what is written, made, renamed or deleted stays in memory and is seen here
// alone. Invariant: no call of this file and the next changes anything on a disk.
namespace Kv.Engine.Files;

/// <summary>
/// The real file system, read-only below writes that are kept in memory. Used by one thread, or by any that only read.
/// </summary>
public sealed class ReadOnlyFileSystem : IFileSystem
{
    private readonly PosixFileSystem _real = new();

    // What differs from the disk: by full path, null = gone.
    private readonly Dictionary<string, FileContent?> _changed = new(StringComparer.Ordinal);
    private readonly HashSet<string> _folders = new(StringComparer.Ordinal);

    public void CreateDirectory(string path)
    {
        if (!_real.DirectoryExists(path))
        {
            _folders.Add(Path.GetFullPath(path));
        }
    }

    public bool FileExists(string path) =>
        _changed.TryGetValue(Path.GetFullPath(path), out FileContent? content)
            ? content is not null
            : _real.FileExists(path);

    public bool DirectoryExists(string path) =>
        _folders.Contains(Path.GetFullPath(path)) || _real.DirectoryExists(path);

    public IReadOnlyList<string> ListFiles(string directory)
    {
        string folder = Path.GetFullPath(directory);
        IEnumerable<string> real = _folders.Contains(folder) ? [] : _real.ListFiles(folder);
        return
        [
            .. real.Where(name => !_changed.ContainsKey(Path.Combine(folder, name)))
                .Concat(_changed.Where(pair => pair.Value is not null && Path.GetDirectoryName(pair.Key) == folder)
                    .Select(static pair => Path.GetFileName(pair.Key)))
                .Order(StringComparer.Ordinal),
        ];
    }

    public IFile Open(string path, bool create)
    {
        string full = Path.GetFullPath(path);
        if (FileExists(full) == create)
        {
            throw create
                ? new StorageException(path, SyncSites.FileCreate, "it is there already")
                : new StorageException(path, SyncSites.FileOpen, "no such file");
        }

        if (create)
        {
            _changed[full] = new FileContent(null);
        }

        // Only what is written to has to be remembered: a file that is read again is opened again.
        return new ReadOnlyFile(path, _changed.GetValueOrDefault(full) ?? new FileContent(full), content =>
            _changed[full] = content);
    }

    public void Rename(string from, string to)
    {
        string full = Path.GetFullPath(from);
        if (!FileExists(full))
        {
            throw new StorageException(from, SyncSites.FileRename, "no such file");
        }

        _changed[Path.GetFullPath(to)] = _changed.GetValueOrDefault(full) ?? new FileContent(full);
        _changed[full] = null;
    }

    public void Delete(string path) => _changed[Path.GetFullPath(path)] = null;

    public void SyncDirectory(string path, string site)
    {
        // Nothing of it is ever durable.
    }

    /// <summary>
    /// Keeps a store from starting in the folder while somebody looks at it. Several may look at once; a running store
    /// is named. A folder without a lock file was never a running store's, or is a copy: there is nothing to hold.
    /// </summary>
    public IDisposable LockDirectory(string path) => _real.FileExists(Path.Combine(path, PosixFileSystem.LockFileName))
        ? PosixFile.Lock(path, isExclusive: false)
        : new MemoryStream();

    public long FreeBytes(string path) => _real.FreeBytes(path);
}
