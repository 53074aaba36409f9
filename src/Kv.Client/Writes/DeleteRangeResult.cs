namespace Kv.Client;

/// <summary>The progress of a range delete.</summary>
public sealed record DeleteRangeResult
{
    /// <summary>Gets the number of regions in which the range was deleted.</summary>
    public required int RegionCount { get; init; }

    /// <summary>
    /// Gets the key at which the undeleted rest of the range begins. It has no meaning if <see cref="Finished"/> is
    /// set.
    /// </summary>
    public required ReadOnlyMemory<byte> Next { get; init; }

    /// <summary>Gets whether the whole range was deleted.</summary>
    public required bool Finished { get; init; }
}
