namespace Kv.Store.Flow;

/// <summary>What flow control has done to the writes of regions led here, since the start.</summary>
/// <param name="DelayedCount">Writes that had to wait.</param>
/// <param name="DelayedMs">The sum of their waits.</param>
/// <param name="RejectedCount">Writes that waited too long, and were rejected for a retry.</param>
public readonly record struct FlowNumbers(long DelayedCount, long DelayedMs, long RejectedCount);
