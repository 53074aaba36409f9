using Microsoft.Win32.SafeHandles;

namespace Kv.Os;

public enum OpenMode
{
    Read,
    ReadWrite,
    CreateNew,
    OpenOrCreate,

    /// <summary>A directory, for <see cref="FileCalls.SyncDirectory"/>.</summary>
    Directory,
}

/// <summary>
/// The system calls below durable files. .NET's own file types hide failed syncs, and cannot sync a directory (Sync
/// law). A call that returns an error returns null when it has succeeded. Other users cannot read what is created.
/// </summary>
public abstract class FileCalls
{
    /// <summary>Whether RocksDB's own sync of a directory does anything on this system.</summary>
    public abstract bool RocksDbSyncsDirectories { get; }

    /// <summary>The system's messages for data that the disk cannot deliver, as RocksDB's errors quote them.</summary>
    public abstract IReadOnlyList<string> MediaErrorTexts { get; }

    /// <summary>Other processes and RocksDB can still read, write, rename and delete the open file.</summary>
    public abstract SystemError? Open(string path, OpenMode mode, out SafeFileHandle file);

    /// <summary>Reads some bytes; 0 only at the end of the file.</summary>
    public abstract SystemError? Read(SafeFileHandle file, Span<byte> destination, long offset, out int count);

    public abstract SystemError? Write(SafeFileHandle file, ReadOnlySpan<byte> data, long offset, out int count);

    /// <summary>Makes the data durable, also in the drive's cache. It is never retried, and has no fallback.</summary>
    public abstract SystemError? SyncData(SafeFileHandle file);

    /// <summary>
    /// Like <see cref="SyncData"/>, but uses a weaker sync where the file system lacks that one. Never for a store.
    /// </summary>
    public virtual SystemError? SyncDataOrWeaker(SafeFileHandle file) => SyncData(file);

    public abstract SystemError? SyncDirectory(SafeFileHandle directory);

    /// <summary>
    /// Makes the space of deleted files free at once, where that is possible. btrfs otherwise waits for its next
    /// commit.
    /// </summary>
    public virtual void FreeDeletedSpace(string directory)
    {
    }

    /// <summary>
    /// Lets the directory's new files be overwritten in place, where that is a choice. btrfs otherwise writes a copy,
    /// and keeps each old extent until all of it is overwritten.
    /// </summary>
    public virtual void OverwriteInPlace(string directory)
    {
    }

    public abstract SystemError? GetLength(SafeFileHandle file, out long length);

    public abstract SystemError? SetLength(SafeFileHandle file, long length);

    /// <summary>Reserves space, so that the file has at least this length.</summary>
    public abstract SystemError? Allocate(SafeFileHandle file, long length);

    /// <summary>Locks the file until it is closed. Others can still read its text.</summary>
    public abstract SystemError? TryLock(SafeFileHandle file, bool isExclusive);

    /// <summary>
    /// Comes before a locked file is closed. On Unix, a child that is just being started shares the open file, and
    /// would keep the lock for a moment.
    /// </summary>
    public virtual void Unlock(SafeFileHandle file)
    {
    }

    /// <summary>Replaces an existing target.</summary>
    public abstract SystemError? Rename(string from, string target);

    /// <summary>Creates a hard link. File systems without hard links report various errors.</summary>
    public abstract SystemError? Link(string existing, string created);

    /// <summary>On Windows, the name can stay taken while the file is open. So never reuse such a name.</summary>
    public abstract SystemError? Delete(string path);

    public abstract SystemError? CreateDirectory(string path);

    /// <summary>Like <see cref="File.Move(string, string, bool)"/>, but waits briefly for a virus scanner.</summary>
    public abstract void Replace(string from, string target);

    /// <summary>Opens a file for writing. If it is created, only this account can read it.</summary>
    public abstract FileStream OpenPrivate(string path, FileMode mode);

    /// <summary>Opens or creates a file for keys or values, which only this account and its group can read.</summary>
    public abstract FileStream OpenClosed(string path, FileStreamOptions options);

    /// <summary>Takes from other accounts their access to a directory, where this account may.</summary>
    public abstract void CloseDirectory(string path);

    /// <summary>Takes from a file's mode what another file's mode lacks, where files have a mode.</summary>
    public virtual void NarrowModeTo(string path, string modelPath)
    {
    }

    /// <summary>Lets other accounts read the file, where the umask would prevent that.</summary>
    public abstract void LetAllRead(string path);

    /// <summary>Whether the file's mode lets every account read it; false where files have no mode.</summary>
    public abstract bool HasModeForAllToRead(string path);

    public abstract bool IsExecutable(string path);
}
