// Owns the priority of the threads that compact. Requests and flushes, which callers wait for, go first. RocksDB's own
// switch uses the idle class, in which a store that is busy with reads would never compact.
using Kv.Os;

namespace Kv.Engine.RocksDb;

internal static class CompactionPriority
{
    /// <summary>Such a thread gets about a fifth of the CPU time of another one.</summary>
    private const int Niceness = 7;

    [ThreadStatic]
    private static bool _isLowered;

    public static void LowerCallingThread()
    {
        if (!_isLowered)
        {
            _isLowered = true;
            ThisSystem.Processes.LowerThreadPriority(Niceness);
        }
    }
}
