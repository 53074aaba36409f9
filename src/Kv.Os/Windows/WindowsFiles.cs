using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using System.Security.AccessControl;
using System.Security.Principal;
using Microsoft.Win32.SafeHandles;

namespace Kv.Os;

[SupportedOSPlatform("windows")]
internal sealed unsafe class WindowsFiles : FileCalls
{
    /// <summary>Locks are mandatory, so one on the file's text would keep others from reading who holds it.</summary>
    private const long LockOffset = 1L << 30;

    // Virus scanners and indexers open new files for a moment. The attempts take 1.4 s in all.
    private const int RetriesMax = 10;
    private const int RetryStepMs = 25;

    /// <summary>ERROR_CRC, ERROR_IO_DEVICE and ERROR_FILE_CORRUPT of winerror.h.</summary>
    private static readonly int[] MediaErrors = [23, 1117, 1392];

    private static readonly Lazy<byte[]> OwnerOnly = new(DescribeOwnerOnly);

    /// <summary>RocksDB's WinDirectory::Fsync is empty.</summary>
    public override bool RocksDbSyncsDirectories => false;

    public override IReadOnlyList<string> MediaErrorTexts =>
        [.. MediaErrors.Select(MessageOfRocksDb).Where(static text => text.Length > 0)];

    public override SystemError? Open(string path, OpenMode mode, out SafeFileHandle file)
    {
        if (mode == OpenMode.Directory && File.Exists(path))
        {
            file = new SafeFileHandle();
            return SystemError.Of(Win32.ErrorDirectory, ErrorNames.OnWindows);
        }

        // A directory can be flushed only through a handle that may write.
        uint access = mode == OpenMode.Read ? Win32.GenericRead : Win32.GenericRead | Win32.GenericWrite;
        uint flags = mode == OpenMode.Directory ? Win32.BackupSemantics : 0;
        uint disposition = mode switch
        {
            OpenMode.CreateNew => Win32.CreateNew,
            OpenMode.OpenOrCreate => Win32.OpenAlways,
            _ => Win32.OpenExisting,
        };
        fixed (byte* descriptor = OwnerOnly.Value)
        {
            Win32.SecurityAttributes security = SecurityOf(descriptor);
            file = Win32.CreateFileW(
                Long(path), access, Win32.ShareReadWriteDelete, &security, disposition, flags, template: 0);
        }

        return file.IsInvalid ? Win32.LastError() : null;
    }

    public override SystemError? Read(SafeFileHandle file, Span<byte> destination, long offset, out int count)
    {
        NativeOverlapped at = At(offset);
        bool isRead = Win32.ReadFile(file, destination, destination.Length, out count, &at) != 0;
        return isRead || Marshal.GetLastPInvokeError() == Win32.ErrorHandleEndOfFile ? null : Win32.LastError();
    }

    public override SystemError? Write(SafeFileHandle file, ReadOnlySpan<byte> data, long offset, out int count)
    {
        NativeOverlapped at = At(offset);
        return Win32.Check(Win32.WriteFile(file, data, data.Length, out count, &at));
    }

    public override SystemError? SyncData(SafeFileHandle file) => Win32.Check(Win32.FlushFileBuffers(file));

    public override SystemError? SyncDirectory(SafeFileHandle directory) => SyncData(directory);

    public override SystemError? GetLength(SafeFileHandle file, out long length) =>
        Win32.Check(Win32.GetFileSizeEx(file, out length));

    public override SystemError? SetLength(SafeFileHandle file, long length) =>
        Win32.Check(Win32.SetFileInformationByHandle(file, Win32.FileEndOfFileInfo, &length, sizeof(long)));

    /// <summary>Setting the end of a file that is not sparse also reserves its space.</summary>
    public override SystemError? Allocate(SafeFileHandle file, long length) =>
        GetLength(file, out long now) ?? (now >= length ? null : SetLength(file, length));

    public override SystemError? TryLock(SafeFileHandle file, bool isExclusive)
    {
        NativeOverlapped at = At(LockOffset);
        uint flags = Win32.LockFailImmediately | (isExclusive ? Win32.LockExclusive : 0);
        return Win32.Check(Win32.LockFileEx(file, flags, reserved: 0, bytesLow: 1, bytesHigh: 0, &at));
    }

    public override SystemError? Rename(string from, string target) => Retry(() =>
    {
        SystemError? error = Win32.Check(
            Win32.MoveFileExW(Long(from), Long(target), Win32.MoveReplaceExisting | Win32.MoveWriteThrough));
        return error is { Name: "EACCES" } && TryReplaceOpenFile(from, target) ? null : error;
    });

    public override SystemError? Link(string existing, string created) =>
        Win32.Check(Win32.CreateHardLinkW(Long(created), Long(existing), security: null));

    public override SystemError? Delete(string path)
    {
        try
        {
            // Unlike Unix, Windows refuses to delete a read-only file.
            if (new FileInfo(path) is { Exists: true, IsReadOnly: true } file)
            {
                file.IsReadOnly = false;
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The deletion names the cause.
        }

        return Retry(() => Win32.Check(Win32.DeleteFileW(Long(path))));
    }

    public override SystemError? CreateDirectory(string path)
    {
        fixed (byte* descriptor = OwnerOnly.Value)
        {
            Win32.SecurityAttributes security = SecurityOf(descriptor);
            return Win32.Check(Win32.CreateDirectoryW(Long(path), &security));
        }
    }

    public override void Replace(string from, string target)
    {
        if (Rename(from, target) is { } error)
        {
            throw new IOException($"{target} cannot be replaced: {error.Text}");
        }
    }

    public override FileStream OpenPrivate(string path, FileMode mode) => OpenClosed(path, new FileStreamOptions
    {
        Mode = mode,
        Access = FileAccess.Write,
        Share = FileShare.ReadWrite | FileShare.Delete,
    });

    public override FileStream OpenClosed(string path, FileStreamOptions options)
    {
        // A FileStream would create the file with the rights of its directory.
        bool mustBeNew = options.Mode == FileMode.CreateNew;
        SystemError? error =
            Open(path, mustBeNew ? OpenMode.CreateNew : OpenMode.OpenOrCreate, out SafeFileHandle file);
        file.Dispose();
        options.Mode = mustBeNew ? FileMode.Open : options.Mode;
        return error is null
            ? new FileStream(path, options)
            : throw new IOException($"{path} cannot be opened: {error.Text}");
    }

    /// <summary>A directory keeps the rights that it was created with.</summary>
    public override void CloseDirectory(string path)
    {
    }

    /// <summary>A file that .NET creates has the rights of its directory, and there is no umask.</summary>
    public override void LetAllRead(string path)
    {
    }

    public override bool HasModeForAllToRead(string path) => false;

    public override bool IsExecutable(string path) => true;

    /// <summary>Asks for the message as RocksDB's GetWindowsErrSz does. Empty if the system has none.</summary>
    private static string MessageOfRocksDb(int number)
    {
        Span<byte> text = stackalloc byte[1024];
        int length = Win32.FormatMessageA(
            Win32.FormatSystemMessage, source: 0, number, Win32.UserDefaultLanguage, text, text.Length, arguments: 0);
        return Win32.AsQuoted(text[..length]);
    }

    /// <summary>
    /// MoveFileEx denies an open target, whatever its share mode. NTFS allows this call from Windows 10 on.
    /// </summary>
    private static bool TryReplaceOpenFile(string from, string target)
    {
        using SafeFileHandle file = Win32.CreateFileW(
            Long(from), Win32.Delete, Win32.ShareReadWriteDelete, security: null, Win32.OpenExisting,
            Win32.WriteThrough, template: 0);
        byte[] replacement = Win32.DescribeReplacement(Long(target));
        fixed (byte* bytes = replacement)
        {
            return Environment.Is64BitProcess && !file.IsInvalid
                && Win32.SetFileInformationByHandle(file, Win32.FileRenameInfoEx, bytes, (uint)replacement.Length) != 0;
        }
    }

    private static SystemError? Retry(Func<SystemError?> call)
    {
        SystemError? error = call();
        for (int retry = 1; retry <= RetriesMax && error is { Name: "EACCES" or "EBUSY" }; retry++)
        {
            Thread.Sleep(RetryStepMs * retry);
            error = call();
        }

        return error;
    }

    /// <summary>
    /// A protected list that gives all rights to this account, the system and administrators, also on what a directory
    /// will hold ("Security Descriptor String Format").
    /// </summary>
    private static byte[] DescribeOwnerOnly()
    {
        using var account = WindowsIdentity.GetCurrent();
        var descriptor = new RawSecurityDescriptor($"D:P(A;OICI;FA;;;{account.User})(A;OICI;FA;;;SY)(A;OICI;FA;;;BA)");
        byte[] bytes = new byte[descriptor.BinaryLength];
        descriptor.GetBinaryForm(bytes, 0);
        return bytes;
    }

    private static Win32.SecurityAttributes SecurityOf(byte* descriptor) =>
        new() { Bytes = sizeof(Win32.SecurityAttributes), Descriptor = descriptor };

    private static string Long(string path) => Win32.LongPath(Path.GetFullPath(path));

    private static NativeOverlapped At(long offset) =>
        new() { OffsetLow = unchecked((int)offset), OffsetHigh = (int)(offset >> 32) };
}
