using Kv.Protocol.V1;

namespace Kv.Protocol;

/// <summary>
/// The verdict on a running store, for placement, <c>store list</c>, <c>cluster check</c> and the dashboard. The store
/// itself measures its disk and its distance, and its metrics show the same figures. The default is a healthy store.
/// </summary>
public readonly record struct StoreHealth
{
    /// <summary>Its disk has little free space, or is full.</summary>
    public bool IsLowOnSpace { get; init; }

    /// <summary>Its disk has no space for writes.</summary>
    public bool IsFull { get; init; }

    /// <summary>Why it is much slower as a leader than the others; null = it is not.</summary>
    public Slowness? Slowness { get; init; }

    /// <summary>Most of its links to other stores lose packets, flap, or carry no appends.</summary>
    public bool HasBadNetwork { get; init; }

    public bool HasSlowDisk => Slowness?.Cause == SlownessCause.Disk;

    /// <summary>Its disk often takes hundreds of milliseconds, which no placement rule outweighs.</summary>
    public bool HasVerySlowDisk => Slowness is { Cause: SlownessCause.Disk, IsSevere: true };

    public bool IsFar => Slowness?.Cause == SlownessCause.Distance;

    /// <param name="isLowOnSpace">As the store says.</param>
    /// <param name="isFull">As the store says.</param>
    /// <param name="slowness">As the store says.</param>
    /// <param name="links">As both ends say.</param>
    public static StoreHealth Judge(bool isLowOnSpace, bool isFull, Slowness? slowness, LinkCounts links) => new()
    {
        IsLowOnSpace = isLowOnSpace || isFull,
        IsFull = isFull,
        Slowness = slowness,

        // One bad link does not show which end is at fault.
        HasBadNetwork = links.Unstable >= 2 && links.Unstable > links.Stable,
    };
}
