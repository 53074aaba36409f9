// Owns what differs on macOS. It has never run on a Mac. The numbers and signatures are from XNU's bsd/sys/fcntl.h.
//
// open and fcntl are variadic. x64 reads their third argument from a register, and Apple's arm64 from the stack
// ("Writing ARM64 code for Apple platforms"). So each call passes it twice: as the third argument, and after five
// fillers for the remaining registers as the ninth, which is the first on the stack.
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;

namespace Kv.Os;

[SupportedOSPlatform("macos")]
internal sealed unsafe partial class MacFiles : UnixFiles
{
    private const int Preallocate = 42; // F_PREALLOCATE
    private const int FullSync = 51; // F_FULLFSYNC
    private const uint AllocateAll = 4; // F_ALLOCATEALL
    private const int FromPhysicalEnd = 3; // F_PEOFPOSMODE

    /// <summary>fsync leaves the data in the drive's cache, so it is no substitute when this fails.</summary>
    public override SystemError? SyncData(SafeFileHandle file) => Control(file, FullSync, 0);

    public override SystemError? SyncDirectory(SafeFileHandle directory) => SyncData(directory);

    public override SystemError? Allocate(SafeFileHandle file, long length)
    {
        SystemError? error = GetLength(file, out long now);
        if (error is not null || now >= length)
        {
            return error;
        }

        var request = new Allocation { Flags = AllocateAll, PositionMode = FromPhysicalEnd, Length = length - now };
        error = Control(file, Preallocate, (nint)(&request));
        return error is null || error.Name == SystemError.NotSupported ? SetLength(file, length) : error;
    }

    protected override int OpenDescriptor(string path, OpenMode mode, uint permissions) =>
        OpenFile(path, OpenFlags.Mac.For(mode), (nint)permissions, 0, 0, 0, 0, 0, (nint)permissions);

    private static SystemError? Control(SafeFileHandle file, int command, nint argument) =>
        Libc.Check(ControlFile(file, command, argument, 0, 0, 0, 0, 0, argument));

    [LibraryImport(Libc.Library, EntryPoint = "open", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int OpenFile(
        string path, int flags, nint inRegister, nint x3, nint x4, nint x5, nint x6, nint x7, nint onStack);

    [LibraryImport(Libc.Library, EntryPoint = "fcntl", SetLastError = true)]
    private static partial int ControlFile(
        SafeFileHandle file, int command, nint inRegister, nint x3, nint x4, nint x5, nint x6, nint x7, nint onStack);

    /// <summary>fstore_t.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private struct Allocation
    {
        public uint Flags;
        public int PositionMode;
        public long Offset;
        public long Length;
        public long AllocatedBytes;
    }
}
