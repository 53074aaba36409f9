namespace Kv.Client.Core;

/// <summary>
/// The regions that the counts of one client have begun. If each count began many, a burst of counts would queue so
/// many pages that nearly every count had one that times out. Thread-safe.
/// </summary>
internal sealed class CountedRegions
{
    private const int CountMax = 16;

    private int _count;

    /// <summary>Whether a count has to finish its regions before it begins another.</summary>
    public bool AreMany => Volatile.Read(ref _count) >= CountMax;

    public void Add() => Interlocked.Increment(ref _count);

    public void Remove() => Interlocked.Decrement(ref _count);
}
