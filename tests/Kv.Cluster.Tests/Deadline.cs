namespace Kv.Cluster.Tests;

/// <summary>
/// The time after which a store counts as stuck, where that is an allowed outcome. Time in which the machine lets no
/// thread run does not count.
/// </summary>
internal sealed class Deadline(TimeSpan patience)
{
    private static readonly StallMeter Stalls = new();

    private readonly long _endMs = NowMs() + (long)patience.TotalMilliseconds;

    public bool HasPassed => NowMs() >= _endMs;

    private static long NowMs() => Environment.TickCount64 - Stalls.StalledMs;
}
