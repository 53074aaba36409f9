using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;

namespace Kv.Os;

[SupportedOSPlatform("linux")]
internal sealed partial class LinuxFiles : UnixFiles
{
    // FS_IOC_GETFLAGS, FS_IOC_SETFLAGS and FS_NOCOW_FL of linux/fs.h.
    private const nuint GetInodeFlags = 0x80086601;
    private const nuint SetInodeFlags = 0x40086602;
    private const int NoCopyOnWrite = 0x00800000;

    private static readonly OpenFlags Flags =
        RuntimeInformation.ProcessArchitecture == Architecture.Arm64 ? OpenFlags.LinuxArm64 : OpenFlags.LinuxX64;

    public override SystemError? SyncData(SafeFileHandle file) => Libc.Check(SyncFileData(file));

    public override SystemError? SyncDirectory(SafeFileHandle directory) => Libc.Check(Libc.Sync(directory));

    public override void FreeDeletedSpace(string directory) => TryOn(directory, SyncVolume);

    public override void OverwriteInPlace(string directory) => TryOn(directory, static handle =>
    {
        int flags = 0;
        int result = Control(handle, GetInodeFlags, ref flags);
        flags |= NoCopyOnWrite;
        return result < 0 ? result : Control(handle, SetInodeFlags, ref flags);
    });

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

    /// <summary>For a call that only saves space, so that its failure does not matter.</summary>
    private void TryOn(string directory, Func<SafeFileHandle, int> call)
    {
        if (Open(directory, OpenMode.Directory, out SafeFileHandle handle) is null)
        {
            using (handle)
            {
                _ = call(handle);
            }
        }
    }

    [LibraryImport(Libc.Library, EntryPoint = "ioctl")]
    private static partial int Control(SafeFileHandle file, nuint request, ref int flags);

    [LibraryImport(Libc.Library, EntryPoint = "open", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int OpenFile(string path, int flags, uint mode);

    [LibraryImport(Libc.Library, EntryPoint = "fdatasync", SetLastError = true)]
    private static partial int SyncFileData(SafeFileHandle file);

    [LibraryImport(Libc.Library, EntryPoint = "syncfs")]
    private static partial int SyncVolume(SafeFileHandle file);

    [LibraryImport(Libc.Library, EntryPoint = "fallocate", SetLastError = true)]
    private static partial int AllocateBlocks(SafeFileHandle file, int mode, long offset, long length);

    /// <summary>Returns the error number itself, and leaves errno alone.</summary>
    [LibraryImport(Libc.Library, EntryPoint = "posix_fallocate")]
    private static partial int AllocateByWriting(SafeFileHandle file, long offset, long length);
}
