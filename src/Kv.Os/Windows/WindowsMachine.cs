namespace Kv.Os;

/// <summary>
/// .NET's clock is QueryPerformanceCounter here, which counts standby and hibernation ("Acquiring high-resolution time
/// stamps"), as the Lease law needs.
/// </summary>
internal sealed class WindowsMachine : Machine
{
    /// <summary><see cref="DriveInfo"/> would take only the drive's letter, and miss a mounted volume.</summary>
    public override (long FreeBytes, long TotalBytes) SpaceOf(string directory)
    {
        string path = Path.TrimEndingDirectorySeparator(Win32.LongPath(Path.GetFullPath(directory))).TrimEnd('\\');
        SystemError? error = Win32.Check(Win32.GetDiskFreeSpaceExW(path + '\\', out long free, out long total, out _));
        return error is null ? (free, total) : throw new IOException($"{directory}: {error.Text}");
    }
}
