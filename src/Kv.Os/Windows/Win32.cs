// Owns the calls of Windows. Each signature and number is that of the header that is named beside it.
using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace Kv.Os;

internal static unsafe partial class Win32
{
    // winnt.h
    public const uint GenericRead = 0x8000_0000;
    public const uint GenericWrite = 0x4000_0000;
    public const uint Delete = 0x0001_0000;
    public const uint ShareReadWriteDelete = 1 | 2 | 4;
    public const uint UserDefaultLanguage = 0x400;

    // fileapi.h
    public const uint CreateNew = 1;
    public const uint OpenExisting = 3;
    public const uint OpenAlways = 4;

    // winbase.h
    public const uint BackupSemantics = 0x0200_0000;
    public const uint WriteThrough = 0x8000_0000;
    public const uint RenameReplaceIfExists = 1;
    public const uint RenamePosixSemantics = 2;
    public const uint MoveReplaceExisting = 1;
    public const uint MoveWriteThrough = 8;
    public const uint FormatSystemMessage = 0x1000 | 0x200;
    public const int StandardOutput = -11;
    public const int StandardError = -12;

    // minwinbase.h
    public const uint LockFailImmediately = 1;
    public const uint LockExclusive = 2;
    public const int FileEndOfFileInfo = 6;
    public const int FileRenameInfoEx = 22;

    // winerror.h
    public const int ErrorHandleEndOfFile = 38;
    public const int ErrorDirectory = 267;

    // winternl.h
    public const int ProcessBasicInformation = 0;

    /// <summary>What GetCurrentProcess returns.</summary>
    public const nint CurrentProcess = -1;

    private const string Kernel = "kernel32";

    public static SystemError LastError() => SystemError.Of(Marshal.GetLastPInvokeError(), ErrorNames.OnWindows);

    public static SystemError? Check(int hasSucceeded) => hasSucceeded != 0 ? null : LastError();

    /// <summary>The form of a path that may exceed 260 characters ("Maximum Path Length Limitation").</summary>
    public static string LongPath(string fullPath) => fullPath switch
    {
        ['\\', '\\', '?' or '.', '\\', ..] => fullPath,
        ['\\', '\\', .. var share] => @"\\?\UNC\" + share,
        _ => @"\\?\" + fullPath,
    };

    /// <summary>
    /// A message in the ANSI code page as it appears in RocksDB's errors, which are read as UTF-8 and as one line.
    /// </summary>
    public static string AsQuoted(ReadOnlySpan<byte> message) =>
        Encoding.UTF8.GetString(message).ReplaceLineEndings(" ").TrimEnd();

    /// <summary>FILE_RENAME_INFO of winbase.h on 64-bit systems, for replacing a target that may be open.</summary>
    public static byte[] DescribeReplacement(string target)
    {
        const int LengthOffset = 16;
        const int NameOffset = 20;
        ReadOnlySpan<byte> name = MemoryMarshal.AsBytes(target.AsSpan());
        byte[] information = new byte[NameOffset + name.Length + sizeof(char)];
        MemoryMarshal.Write(information, RenameReplaceIfExists | RenamePosixSemantics);
        MemoryMarshal.Write(information.AsSpan(LengthOffset), name.Length);
        name.CopyTo(information.AsSpan(NameOffset));
        return information;
    }

    // fileapi.h
    [LibraryImport(Kernel, SetLastError = true, StringMarshalling = StringMarshalling.Utf16)]
    public static partial SafeFileHandle CreateFileW(
        string path, uint access, uint share, SecurityAttributes* security, uint disposition, uint flags,
        nint template);

    [LibraryImport(Kernel, SetLastError = true)]
    public static partial int ReadFile(
        SafeFileHandle file, Span<byte> buffer, int count, out int done, NativeOverlapped* at);

    [LibraryImport(Kernel, SetLastError = true)]
    public static partial int WriteFile(
        SafeFileHandle file, ReadOnlySpan<byte> buffer, int count, out int done, NativeOverlapped* at);

    [LibraryImport(Kernel, SetLastError = true)]
    public static partial int FlushFileBuffers(SafeFileHandle file);

    [LibraryImport(Kernel, SetLastError = true)]
    public static partial int GetFileSizeEx(SafeFileHandle file, out long length);

    [LibraryImport(Kernel, SetLastError = true)]
    public static partial int SetFileInformationByHandle(SafeFileHandle file, int kind, void* information, uint bytes);

    [LibraryImport(Kernel, SetLastError = true)]
    public static partial int LockFileEx(
        SafeFileHandle file, uint flags, uint reserved, uint bytesLow, uint bytesHigh, NativeOverlapped* at);

    [LibraryImport(Kernel, SetLastError = true, StringMarshalling = StringMarshalling.Utf16)]
    public static partial int DeleteFileW(string path);

    [LibraryImport(Kernel, SetLastError = true, StringMarshalling = StringMarshalling.Utf16)]
    public static partial int CreateDirectoryW(string path, SecurityAttributes* security);

    [LibraryImport(Kernel, SetLastError = true, StringMarshalling = StringMarshalling.Utf16)]
    public static partial int GetDiskFreeSpaceExW(string directory, out long available, out long total, out long free);

    // winbase.h
    [LibraryImport(Kernel, SetLastError = true, StringMarshalling = StringMarshalling.Utf16)]
    public static partial int MoveFileExW(string from, string to, uint flags);

    [LibraryImport(Kernel, SetLastError = true, StringMarshalling = StringMarshalling.Utf16)]
    public static partial int CreateHardLinkW(string created, string existing, SecurityAttributes* security);

    [LibraryImport(Kernel)]
    public static partial int FormatMessageA(
        uint flags, nint source, int number, uint language, Span<byte> text, int bytes, nint arguments);

    // processenv.h
    [LibraryImport(Kernel)]
    public static partial nint GetStdHandle(int which);

    // processthreadsapi.h
    [LibraryImport(Kernel)]
    public static partial int TerminateProcess(nint process, int exitCode);

    // timeapi.h
    [LibraryImport("winmm", EntryPoint = "timeBeginPeriod")]
    public static partial uint TimeBeginPeriod(uint ms);

    // winternl.h
    [LibraryImport("ntdll")]
    public static partial int NtQueryInformationProcess(
        nint process, int kind, out ProcessInformation information, int bytes, out int returnedBytes);

    /// <summary>SECURITY_ATTRIBUTES of minwinbase.h.</summary>
    [StructLayout(LayoutKind.Sequential)]
    public struct SecurityAttributes
    {
        public int Bytes;
        public byte* Descriptor;
        public int IsInherited;
    }

    /// <summary>PROCESS_BASIC_INFORMATION of winternl.h.</summary>
    [StructLayout(LayoutKind.Sequential)]
    public struct ProcessInformation
    {
        public int ExitStatus;
        public nint EnvironmentBlock;
        public nuint AffinityMask;
        public int BasePriority;
        public nuint ProcessId;
        public nuint ParentProcessId;
    }
}
