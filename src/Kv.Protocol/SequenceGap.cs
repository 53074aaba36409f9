namespace Kv.Protocol;

/// <summary>How far a copy of the data moves its sequences ahead of the numbers that it may have missed.</summary>
public static class SequenceGap
{
    public const long Default = 1_000_000;

    /// <summary>A sequence that would overflow is exhausted instead.</summary>
    public static long Add(long next, long gap) => next + Math.Min(gap, long.MaxValue - next);
}
