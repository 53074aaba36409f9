// Owns what the engine takes of a machine when nobody says: pure functions of the limits, and the reading of them.
using System.Globalization;
using System.Runtime.InteropServices;

namespace Kv.Engine.RocksDb;

/// <summary>Defaults that follow the memory and the file handles that the process may have.</summary>
public static partial class MachineLimits
{
    private const long Mebibyte = 1L << 20;
    private const long CacheBytesMin = 64 * Mebibyte;
    private const long CacheBytesMax = 8192 * Mebibyte;
    private const int OpenTablesMin = 64;
    private const int OpenTablesMax = 8192;

    // Up to here the other users of file handles take all that is left (connections, log, program).
    private const int ManyHandles = 20_000;

    private const int LimitOfFiles = 7;
    private const string ControlGroups = "/sys/fs/cgroup";

    /// <summary>The memory of this process: the limit of its cgroup, or the machine's.</summary>
    public static long MemoryBytes => ReadMemory(ReadText);

    /// <summary>The machine's memory, whatever cgroup the process is in.</summary>
    public static long MachineBytes => ReadMemory(static path => path == "/proc/meminfo" ? ReadText(path) : null);

    /// <summary>Bytes of block cache for this process.</summary>
    public static long BlockCacheBytes => BlockCacheBytesFor(MemoryBytes);

    /// <summary>Tables held open in this process.</summary>
    public static int OpenTables => OpenTablesFor(
        GetLimit(LimitOfFiles, out Limits limits) == 0 ? (long)Math.Min(limits.Soft, int.MaxValue) : int.MaxValue);

    /// <summary>
    /// An eighth, so that three stores fit on one machine and the system has room to cache files: from 64 MiB to 8 GiB.
    /// </summary>
    public static long BlockCacheBytesFor(long memoryBytes) =>
        Math.Clamp(memoryBytes / 8, CacheBytesMin, CacheBytesMax);

    /// <summary>
    /// A quarter of the file handles up to 512 tables; an eighth, at most 8,192, where there are very many. A table has
    /// 32 MiB, and one that is not open costs a get some reads more.
    /// </summary>
    public static int OpenTablesFor(long handles) => (int)(handles < ManyHandles
        ? Math.Clamp(handles / 4, OpenTablesMin, 512)
        : Math.Min(handles / 8, OpenTablesMax));

    /// <summary>
    /// The memory of the machine or, where that is less, the limit of a control group that the process is in (both
    /// versions). What cannot be read limits nothing.
    /// </summary>
    /// <param name="read">The text of a file; null when there is none.</param>
    public static long ReadMemory(Func<string, string?> read)
    {
        ArgumentNullException.ThrowIfNull(read);
        long memory = long.MaxValue;
        foreach (string line in Lines(read("/proc/meminfo")))
        {
            if (line.StartsWith("MemTotal:", StringComparison.Ordinal))
            {
                memory = Number(line.Split(' ', StringSplitOptions.RemoveEmptyEntries)[1]) * 1024;
            }
        }

        // Lines are number:controllers:path, version 2 without controllers.
        foreach (string[] group in Lines(read("/proc/self/cgroup")).Select(static line => line.Split(':', 3)))
        {
            if (group is [_, "", var path])
            {
                memory = Math.Min(memory, LimitOf(read, ControlGroups, path, "memory.max"));

                // Above this the kernel throttles the process, which is as bad for a store.
                memory = Math.Min(memory, LimitOf(read, ControlGroups, path, "memory.high"));
            }
            else if (group is [_, var names, var old] && names.Split(',').Contains("memory"))
            {
                memory = Math.Min(memory, LimitOf(read, $"{ControlGroups}/memory", old, "memory.limit_in_bytes"));
            }
        }

        return memory;
    }

    /// <summary>
    /// The least of a group and all above it. In a container the path can be that of the host, and only its last step,
    /// the root, is there.
    /// </summary>
    private static long LimitOf(Func<string, string?> read, string root, string path, string name)
    {
        long limit = long.MaxValue;
        for (string group = path.TrimEnd('/'); ; group = group[..Math.Max(0, group.LastIndexOf('/'))])
        {
            limit = Math.Min(limit, Number(read($"{root}{group}/{name}")));
            if (group.Length == 0)
            {
                return limit;
            }
        }
    }

    private static string[] Lines(string? text) => (text ?? "").Split('\n', StringSplitOptions.RemoveEmptyEntries);

    /// <summary>No limit is told as "max", or as a number beyond any memory.</summary>
    private static long Number(string? text) =>
        long.TryParse(text, CultureInfo.InvariantCulture, out long number) && number > 0 ? number : long.MaxValue;

    private static string? ReadText(string path)
    {
        try
        {
            return File.ReadAllText(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    [LibraryImport("libc", EntryPoint = "getrlimit")]
    private static partial int GetLimit(int resource, out Limits limits);

    [StructLayout(LayoutKind.Sequential)]
    private struct Limits
    {
        public nuint Soft;
        public nuint Hard;
    }
}
