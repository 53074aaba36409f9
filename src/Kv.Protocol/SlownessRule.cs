using Kv.Protocol.V1;

namespace Kv.Protocol;

/// <summary>When a disk or link counts as much slower than the others, and how that is worded.</summary>
public static class SlownessRule
{
    private const long DelayMicrosecondsMin = 20_000;
    private const int FactorMin = 5;

    /// <summary>From so many other stores on, a second slow disk does not hide this one.</summary>
    private const int ManyOthers = 4;

    /// <summary>Not the median: the three stores of a busy region write more than any number of idle ones.</summary>
    /// <param name="sorted">The times of the other stores.</param>
    public static long UsualSyncTime(long[] sorted) => sorted.Length switch
    {
        < 2 => 0,
        < ManyOthers => sorted[^1],
        _ => sorted[^2],
    };

    public static bool IsSlow(long microseconds, long usualMicroseconds) =>
        microseconds >= DelayMicrosecondsMin && microseconds >= FactorMin * usualMicroseconds;

    public static string Describe(ulong store, SlownessCause cause, long delayMs, long usualMs) =>
        cause == SlownessCause.Disk
            ? $"the disk of store {store} takes {delayMs} ms for a sync, and others take {usualMs} ms"
            : $"store {store} is {delayMs} ms from its quorum, and other stores are {usualMs} ms from theirs";
}
