// Owns the priority of the threads that compact. Requests and flushes, which callers wait for, go first. RocksDB's own
// switch uses the idle class, in which a store that is busy with reads would never compact.
using System.Runtime.InteropServices;

namespace Kv.Engine.RocksDb;

internal static partial class CompactionPriority
{
    /// <summary>Such a thread gets about a fifth of the CPU time of another one.</summary>
    private const int Niceness = 7;

    [ThreadStatic]
    private static bool _isLowered;

    /// <summary>Only Linux keeps a niceness for each thread. A failure costs only latency.</summary>
    public static void LowerCallingThread()
    {
        if (!_isLowered && OperatingSystem.IsLinux())
        {
            _isLowered = true;
            _ = Nice(Niceness);
        }
    }

    [LibraryImport("libc", EntryPoint = "nice")]
    private static partial int Nice(int increment);
}
