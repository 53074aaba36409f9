using System.Globalization;
using System.Runtime.InteropServices;
using Kv.Ctl.Playground;

namespace Kv.Bench.Endurance;

/// <summary>What one store uses of the machine. The counters of a process that has ended are 0.</summary>
internal static partial class StoreMeter
{
    private const double Mebibyte = 1 << 20;

    /// <summary>From the process's CPU clock: a store is young for only a few of the ticks that /proc counts.</summary>
    public static double CpuMicroseconds(LocalStoreProcess store)
    {
        Span<long> time = stackalloc long[2];
        return GetCpuClock(store.ProcessId, out int clock) == 0 && GetTime(clock, time) == 0
            ? (time[0] * 1e6) + (time[1] / 1e3)
            : 0;
    }

    /// <summary>Bytes passed to write calls. A count of pages would mostly measure how often the log syncs.</summary>
    public static double WrittenBytes(LocalStoreProcess store) => Counter(store, "io", "wchar:");

    public static double ResidentMebibytes(LocalStoreProcess store) => Counter(store, "status", "VmRSS:") / 1024;

    public static double PeakMebibytes(LocalStoreProcess store) => Counter(store, "status", "VmHWM:") / 1024;

    public static double Threads(LocalStoreProcess store) => Counter(store, "status", "Threads:");

    public static double Handles(LocalStoreProcess store) =>
        store.IsRunning ? Directory.GetFileSystemEntries($"/proc/{store.ProcessId}/fd").Length : 0;

    public static double DiskMebibytes(LocalStoreProcess store) => Mebibytes(store, "*");

    public static double TableMebibytes(LocalStoreProcess store) =>
        Mebibytes(store, "*.sst") + Mebibytes(store, "*.blob");

    private static double Mebibytes(LocalStoreProcess store, string pattern) =>
        new DirectoryInfo(store.DataFolder).EnumerateFiles(pattern, SearchOption.AllDirectories)
            .Sum(static file => file.Exists ? file.Length : 0) / Mebibyte;

    private static double Counter(LocalStoreProcess store, string file, string name)
    {
        try
        {
            return File.ReadLines($"/proc/{store.ProcessId}/{file}")
                .Where(line => line.StartsWith(name, StringComparison.Ordinal))
                .Sum(line => double.Parse(line[name.Length..].TrimEnd('k', 'B'), CultureInfo.InvariantCulture));
        }
        catch (Exception cause) when (cause is IOException or UnauthorizedAccessException)
        {
            return 0;
        }
    }

    [LibraryImport("libc", EntryPoint = "clock_getcpuclockid")]
    private static partial int GetCpuClock(int processId, out int clock);

    [LibraryImport("libc", EntryPoint = "clock_gettime")]
    private static partial int GetTime(int clock, Span<long> secondsAndNanoseconds);
}
