// Owns one open file. A failed or short write, allocation, truncation or sync is final: the kernel may have
// dropped the dirty pages and marked them clean, so a later sync that returns 0 proves nothing (Sync law).
using System.Text;
using Kv.Base;
using Kv.Os;
using Microsoft.Win32.SafeHandles;

namespace Kv.Engine.Files;

internal sealed class PosixFile : IFile
{
    private readonly FileCalls _calls = ThisSystem.Files;
    private readonly SafeFileHandle _handle;
    private readonly bool _allowsWeakerSync;

    // Set once by the writer when an operation failed; read by every thread that uses the file.
    private volatile StorageException? _failure;

    private PosixFile(string path, SafeFileHandle handle, bool allowsWeakerSync)
    {
        Path = path;
        _handle = handle;
        _allowsWeakerSync = allowsWeakerSync;
    }

    public string Path { get; }

    public long Length => _calls.GetLength(_handle, out long length) is { } error
        ? throw new StorageException(Path, SyncSites.FileRead, error.ToString())
        : length;

    public static PosixFile Open(string path, OpenMode mode, string site, bool allowsWeakerSync = false)
    {
        Invariant.Require(!path.Contains('\0', StringComparison.Ordinal));
        if (ThisSystem.Files.Open(path, mode, out SafeFileHandle handle) is { } error)
        {
            handle.Dispose();
            throw new StorageException(path, site, error.ToString());
        }

        return new PosixFile(path, handle, allowsWeakerSync);
    }

    /// <summary>
    /// Opens and locks the lock file of a directory. If another process holds it, the error names that.
    /// </summary>
    public static PosixFile Lock(string directory, bool isExclusive)
    {
        PosixFile file = Open(
            System.IO.Path.Combine(directory, PosixFileSystem.LockFileName),
            isExclusive ? OpenMode.OpenOrCreate : OpenMode.Read,
            isExclusive ? SyncSites.FolderLock : SyncSites.FileOpen);
        if (file._calls.TryLock(file._handle, isExclusive) is not { } error)
        {
            return file;
        }

        using (file)
        {
            string reason = error.Name == SystemError.WouldBlock
                ? $"{PosixFileSystem.InUse} {file.ReadHolder()}"
                : error.ToString();
            throw new StorageException(directory, SyncSites.FolderLock, reason);
        }
    }

    public int ReadAt(long offset, Span<byte> destination)
    {
        ThrowIfDead();
        Invariant.Require(offset >= 0);
        int done = 0;
        while (done < destination.Length)
        {
            if (_calls.Read(_handle, destination[done..], offset + done, out int read) is { } error)
            {
                throw new StorageException(Path, SyncSites.FileRead, error.ToString());
            }

            if (read == 0)
            {
                break;
            }

            done += read;
        }

        return done;
    }

    public void WriteAt(long offset, ReadOnlySpan<byte> data, string site)
    {
        ThrowIfDead();
        Invariant.Require(offset >= 0);
        if (data.IsEmpty)
        {
            return;
        }

        Check(_calls.Write(_handle, data, offset, out int written), site);
        if (written != data.Length)
        {
            throw Die(site, $"{StorageException.ShortWrite}, {written} of {data.Length} bytes at offset {offset}");
        }
    }

    public void Allocate(long length, string site)
    {
        ThrowIfDead();
        Invariant.Require(length > 0);
        Check(_calls.Allocate(_handle, length), site);
    }

    public void Truncate(long length, string site)
    {
        ThrowIfDead();
        Invariant.Require(length >= 0);
        Check(_calls.SetLength(_handle, length), site);
    }

    public void SyncData(string site)
    {
        ThrowIfDead();
        Check(_allowsWeakerSync ? _calls.SyncDataOrWeaker(_handle) : _calls.SyncData(_handle), site);
    }

    /// <summary>For a file that was opened as a directory.</summary>
    public void SyncDirectory(string site) => Check(_calls.SyncDirectory(_handle), site);

    public void Dispose() => _handle.Dispose();

    private string ReadHolder()
    {
        Span<byte> text = stackalloc byte[16];
        string holder = Encoding.ASCII.GetString(text[..ReadAt(0, text)]).Trim();
        return holder.Length > 0 && holder.All(char.IsAsciiDigit) ? holder : "unknown";
    }

    private void Check(SystemError? error, string site)
    {
        if (error is not null)
        {
            throw Die(site, error.ToString());
        }
    }

    private StorageException Die(string site, string error)
    {
        StorageException failure = new(Path, site, error);
        _failure = failure;
        return failure;
    }

    private void ThrowIfDead()
    {
        if (_failure is { } failure)
        {
            throw new StorageException(Path, failure.Site, $"file abandoned after {failure.Error}");
        }
    }
}
