using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;

namespace Kv.Os;

/// <summary>What Linux and macOS do alike. The numbers are those of both systems' fcntl.h and errno.h.</summary>
[UnsupportedOSPlatform("windows")]
internal abstract class UnixFiles : FileCalls
{
    private const uint FilePermissions = 0b110_100_000;
    private const uint DirectoryPermissions = 0b111_101_000;
    private const UnixFileMode Private = UnixFileMode.UserRead | UnixFileMode.UserWrite;
    private const UnixFileMode Execute =
        UnixFileMode.UserExecute | UnixFileMode.GroupExecute | UnixFileMode.OtherExecute;
    private const UnixFileMode Others = UnixFileMode.OtherRead | UnixFileMode.OtherWrite | UnixFileMode.OtherExecute;

    private const int SeekEnd = 2;
    private const int LockShared = 1;
    private const int LockExclusive = 2;
    private const int LockNoWait = 4;
    private const int LockRelease = 8;
    private const int InputOutputError = 5;

    public override bool RocksDbSyncsDirectories => true;

    // musl words this error differently from glibc and macOS.
    public override IReadOnlyList<string> MediaErrorTexts => [Marshal.GetPInvokeErrorMessage(InputOutputError)];

    public override SystemError? Open(string path, OpenMode mode, out SafeFileHandle file)
    {
        int descriptor;
        SystemError? error;
        do
        {
            descriptor = OpenDescriptor(path, mode, FilePermissions);
            error = Libc.Check(descriptor);
        }
        while (error?.Name == SystemError.Interrupted);

        file = new SafeFileHandle(descriptor, ownsHandle: error is null);
        return error;
    }

    public override SystemError? Read(SafeFileHandle file, Span<byte> destination, long offset, out int count)
    {
        SystemError? error;
        do
        {
            count = (int)Libc.ReadAt(file, destination, (nuint)destination.Length, offset);
            error = Libc.Check(count);
        }
        while (error?.Name == SystemError.Interrupted);

        return error;
    }

    public override SystemError? Write(SafeFileHandle file, ReadOnlySpan<byte> data, long offset, out int count)
    {
        count = (int)Libc.WriteAt(file, data, (nuint)data.Length, offset);
        return Libc.Check(count);
    }

    public override SystemError? GetLength(SafeFileHandle file, out long length)
    {
        length = Libc.Seek(file, 0, SeekEnd);
        return Libc.Check(length);
    }

    public override SystemError? SetLength(SafeFileHandle file, long length) => Libc.Check(Libc.Truncate(file, length));

    /// <summary>On macOS, most SMB mounts lack F_FULLFSYNC. A sync that was tried and has failed is final.</summary>
    public override SystemError? SyncDataOrWeaker(SafeFileHandle file)
    {
        SystemError? error = SyncData(file);
        return error?.Name == SystemError.NotSupported ? Libc.Check(Libc.Sync(file)) : error;
    }

    public override SystemError? TryLock(SafeFileHandle file, bool isExclusive) =>
        Libc.Check(Libc.Lock(file, (isExclusive ? LockExclusive : LockShared) | LockNoWait));

    public override void Unlock(SafeFileHandle file) => _ = Libc.Lock(file, LockRelease);

    public override SystemError? Rename(string from, string target) => Libc.Check(Libc.Rename(from, target));

    public override SystemError? Link(string existing, string created) => Libc.Check(Libc.Link(existing, created));

    public override SystemError? Delete(string path) => Libc.Check(Libc.Unlink(path));

    public override SystemError? CreateDirectory(string path) =>
        Libc.Check(Libc.MakeDirectory(path, DirectoryPermissions));

    public override void Replace(string from, string target) => File.Move(from, target, overwrite: true);

    public override FileStream OpenPrivate(string path, FileMode mode) => new(path, new FileStreamOptions
    {
        Mode = mode,
        Access = FileAccess.Write,
        Share = FileShare.ReadWrite,
        UnixCreateMode = Private,
    });

    public override void NarrowModeTo(string path, string modelPath) =>
        TryClose(() => File.SetUnixFileMode(path, File.GetUnixFileMode(path) & File.GetUnixFileMode(modelPath)));

    public override FileStream OpenClosed(string path, FileStreamOptions options)
    {
        options.UnixCreateMode = (UnixFileMode)FilePermissions;
        var file = new FileStream(path, options);

        // An existing file keeps its mode. Only a regular one can be truncated, and a device must stay as it is.
        SafeFileHandle handle = file.SafeFileHandle;
        if (file.CanSeek && SetLength(handle, file.Length) is null)
        {
            TryClose(() => File.SetUnixFileMode(handle, File.GetUnixFileMode(handle) & ~Others));
        }

        return file;
    }

    public override void CloseDirectory(string path) =>
        TryClose(() => File.SetUnixFileMode(path, File.GetUnixFileMode(path) & ~Others));

    public override void LetAllRead(string path) =>
        File.SetUnixFileMode(path, Private | UnixFileMode.GroupRead | UnixFileMode.OtherRead);

    public override bool HasModeForAllToRead(string path) => File.GetUnixFileMode(path).HasFlag(UnixFileMode.OtherRead);

    public override bool IsExecutable(string path) => (File.GetUnixFileMode(path) & Execute) != UnixFileMode.None;

    /// <summary>Calls <c>open</c>, and returns its result.</summary>
    protected abstract int OpenDescriptor(string path, OpenMode mode, uint permissions);

    private static void TryClose(Action changeMode)
    {
        try
        {
            changeMode();
        }
        catch (Exception cause) when (cause is IOException or UnauthorizedAccessException)
        {
            // Another account owns it, or its file system has no modes.
        }
    }
}
