// Owns the count of what regions keep in memory between entries: outcomes and intents (Memory law). Each region bounds
// its own, and this bounds their sum. Outcomes are also in meta, so the largest tables are unloaded. Intents have to
// stay, so request admission holds new ones back. Each apply loop has one.
//
// Invariant: the sums are those of the counted regions.
namespace Kv.Store.Apply;

/// <param name="outcomeBytesMax">What outcomes may always use.</param>
/// <param name="requests">Outcomes also use what is free here.</param>
/// <param name="loopCount">Each apply loop has an equal part of both.</param>
internal sealed class RegionMemory(long outcomeBytesMax, FairPool requests, int loopCount)
{
    /// <summary>Less is a part of what any region takes.</summary>
    private const int CountedBytesMin = 16 * 1024;

    private readonly Dictionary<RegionApplier, Use> _counted = [];

    // Read by request admission and by metrics.
    private long _outcomeBytes;
    private long _intentBytes;
    private long _unloadCount;

    public long OutcomeBytes => Volatile.Read(ref _outcomeBytes);

    public long IntentBytes => Volatile.Read(ref _intentBytes);

    public long UnloadCount => Volatile.Read(ref _unloadCount);

    public bool HasTooManyOutcomes
    {
        get
        {
            long excessBytes = (_outcomeBytes * loopCount) - outcomeBytesMax;
            return excessBytes > 0 && excessBytes > requests.Limit - requests.Used;
        }
    }

    /// <summary>After the region has applied entries.</summary>
    public void Count(RegionApplier region)
    {
        Use use = region.IsGone ? default : new Use(region.Once?.MemoryBytes ?? 0, region.Holds.MemoryBytes);
        Use before = default;
        if (_counted.Count > 0)
        {
            _counted.Remove(region, out before);
        }

        if (use.OutcomeBytes + use.IntentBytes >= CountedBytesMin)
        {
            _counted.Add(region, use);
        }
        else
        {
            use = default;
        }

        _outcomeBytes += use.OutcomeBytes - before.OutcomeBytes;
        _intentBytes += use.IntentBytes - before.IntentBytes;
    }

    /// <summary>Finds the regions that have gone to sleep, or have left the store.</summary>
    public void CountAgain()
    {
        foreach (RegionApplier region in _counted.Keys.ToArray())
        {
            Count(region);
        }
    }

    /// <summary>The batch has to be written first: the tables will be loaded from the engine.</summary>
    public void UnloadOutcomes()
    {
        CountAgain();
        while (HasTooManyOutcomes)
        {
            RegionApplier largest = _counted.MaxBy(static one => one.Value.OutcomeBytes).Key;
            Base.Invariant.Require(!largest.InBatch);
            largest.Unload();
            Count(largest);
            _unloadCount++;
        }
    }

    private readonly record struct Use(long OutcomeBytes, long IntentBytes);
}
