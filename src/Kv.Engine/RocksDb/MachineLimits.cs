// Owns what the engine takes of a machine when nobody says, as functions of its limits.
using Kv.Os;

namespace Kv.Engine.RocksDb;

/// <summary>Defaults that follow the memory and the file handles that the process may have.</summary>
public static class MachineLimits
{
    private const long Mebibyte = 1L << 20;
    private const long CacheBytesMin = 64 * Mebibyte;
    private const long CacheBytesMax = 8192 * Mebibyte;
    private const int OpenTablesMin = 64;
    private const int OpenTablesMax = 8192;

    // Up to here the other users of file handles take all that is left (connections, log, program).
    private const int ManyHandles = 20_000;

    /// <summary>The memory of this process: the limit of its cgroup, or the machine's.</summary>
    public static long MemoryBytes => ThisSystem.Machine.MemoryBytes;

    /// <summary>The machine's memory, whatever cgroup the process is in.</summary>
    public static long MachineBytes => ThisSystem.Machine.PhysicalBytes;

    /// <summary>Bytes of block cache for this process.</summary>
    public static long BlockCacheBytes => BlockCacheBytesFor(MemoryBytes);

    /// <summary>Tables held open in this process.</summary>
    public static int OpenTables => OpenTablesFor(ThisSystem.Machine.OpenFilesMax);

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
}
