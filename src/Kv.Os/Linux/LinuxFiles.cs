using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;

namespace Kv.Os;

[SupportedOSPlatform("linux")]
internal sealed partial class LinuxFiles : UnixFiles
{
    private static readonly OpenFlags Flags =
        RuntimeInformation.ProcessArchitecture == Architecture.Arm64 ? OpenFlags.LinuxArm64 : OpenFlags.LinuxX64;

    public override SystemError? SyncData(SafeFileHandle file) => Libc.Check(SyncFileData(file));

    public override SystemError? SyncDirectory(SafeFileHandle directory) => Libc.Check(Libc.Sync(directory));

    public override SystemError? Allocate(SafeFileHandle file, long length)
    {
        SystemError? error = Libc.Check(AllocateBlocks(file, 0, 0, length));
        if (error?.Name != SystemError.NotSupported)
        {
            return error;
        }

        int number = AllocateByWriting(file, 0, length);
        error = number == 0 ? null : Libc.ErrorOf(number);

        // musl does not write in place of the file system. The space is then taken by the later writes.
        return error?.Name == SystemError.NotSupported
            ? GetLength(file, out long now) ?? SetLength(file, Math.Max(now, length))
            : error;
    }

    protected override int OpenDescriptor(string path, OpenMode mode, uint permissions) =>
        OpenFile(path, Flags.For(mode), permissions);

    [LibraryImport(Libc.Library, EntryPoint = "open", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int OpenFile(string path, int flags, uint mode);

    [LibraryImport(Libc.Library, EntryPoint = "fdatasync", SetLastError = true)]
    private static partial int SyncFileData(SafeFileHandle file);

    [LibraryImport(Libc.Library, EntryPoint = "fallocate", SetLastError = true)]
    private static partial int AllocateBlocks(SafeFileHandle file, int mode, long offset, long length);

    /// <summary>Returns the error number itself, and leaves errno alone.</summary>
    [LibraryImport(Libc.Library, EntryPoint = "posix_fallocate")]
    private static partial int AllocateByWriting(SafeFileHandle file, long offset, long length);
}
