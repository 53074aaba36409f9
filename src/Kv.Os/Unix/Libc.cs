// Owns the calls that POSIX defines, and that have the same signature on 64-bit Linux and macOS. None gets a
// variadic argument.
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Kv.Os;

internal static partial class Libc
{
    public const string Library = "libc";

    /// <summary>The error of the last call on this thread.</summary>
    public static SystemError LastError() => ErrorOf(Marshal.GetLastPInvokeError());

    public static SystemError ErrorOf(int number) =>
        SystemError.Of(number, OperatingSystem.IsMacOS() ? ErrorNames.OnMac : ErrorNames.OnLinux);

    public static SystemError? Check(long result) => result >= 0 ? null : LastError();

    /// <summary>Reads a clock of <c>clock_gettime</c>, in nanoseconds.</summary>
    public static long ReadClock(int clock)
    {
        int result = ClockGetTime(clock, out TimeSpec time);
        Base.Invariant.Require(result == 0);
        return (time.Seconds * 1_000_000_000) + time.Nanoseconds;
    }

    [LibraryImport(Library, EntryPoint = "pread", SetLastError = true)]
    public static partial nint ReadAt(SafeFileHandle file, Span<byte> buffer, nuint count, long offset);

    [LibraryImport(Library, EntryPoint = "pwrite", SetLastError = true)]
    public static partial nint WriteAt(SafeFileHandle file, ReadOnlySpan<byte> buffer, nuint count, long offset);

    [LibraryImport(Library, EntryPoint = "write", SetLastError = true)]
    public static partial nint Write(int file, ReadOnlySpan<byte> bytes, nuint count);

    [LibraryImport(Library, EntryPoint = "fsync", SetLastError = true)]
    public static partial int Sync(SafeFileHandle file);

    [LibraryImport(Library, EntryPoint = "ftruncate", SetLastError = true)]
    public static partial int Truncate(SafeFileHandle file, long length);

    [LibraryImport(Library, EntryPoint = "lseek", SetLastError = true)]
    public static partial long Seek(SafeFileHandle file, long offset, int whence);

    [LibraryImport(Library, EntryPoint = "rename", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int Rename(string from, string to);

    [LibraryImport(Library, EntryPoint = "link", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int Link(string existing, string created);

    [LibraryImport(Library, EntryPoint = "unlink", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int Unlink(string path);

    [LibraryImport(Library, EntryPoint = "mkdir", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int MakeDirectory(string path, uint mode);

    [LibraryImport(Library, EntryPoint = "umask")]
    public static partial uint SetCreationMask(uint mask);

    [LibraryImport(Library, EntryPoint = "flock", SetLastError = true)]
    public static partial int Lock(SafeFileHandle file, int operation);

    [LibraryImport(Library, EntryPoint = "fcntl")]
    public static partial int Control(int file, int command);

    [LibraryImport(Library, EntryPoint = "poll")]
    public static partial int Poll(ref PollRequest request, nuint count, int timeoutMs);

    [LibraryImport(Library, EntryPoint = "getppid")]
    public static partial int GetParentProcessId();

    [LibraryImport(Library, EntryPoint = "_exit")]
    public static partial void Exit(int code);

    [LibraryImport(Library, EntryPoint = "signal")]
    public static partial nint SetSignalHandler(int signal, nint handler);

    /// <summary>Each struct sigaction begins with its handler. With no new action, the call only reads.</summary>
    [LibraryImport(Library, EntryPoint = "sigaction")]
    public static partial int SignalAction(int signal, nint newAction, Span<nint> oldAction);

    [LibraryImport(Library, EntryPoint = "getrlimit")]
    public static partial int GetLimit(int resource, out Limits limits);

    [LibraryImport(Library, EntryPoint = "setrlimit")]
    public static partial int SetLimit(int resource, in Limits limits);

    [LibraryImport(Library, EntryPoint = "clock_gettime")]
    private static partial int ClockGetTime(int clock, out TimeSpec time);

    /// <summary>struct pollfd.</summary>
    [StructLayout(LayoutKind.Sequential)]
    public struct PollRequest
    {
        public int Descriptor;
        public short Events;
        public short Found;
    }

    /// <summary>struct timespec.</summary>
    [StructLayout(LayoutKind.Sequential)]
    public struct TimeSpec
    {
        public long Seconds;
        public long Nanoseconds;
    }

    /// <summary>struct rlimit.</summary>
    [StructLayout(LayoutKind.Sequential)]
    public struct Limits
    {
        public nuint Soft;
        public nuint Hard;
    }
}
