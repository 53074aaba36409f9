namespace Kv.Client;

/// <summary>Where a watch begins, and what it delivers.</summary>
public sealed class KvWatchOptions
{
    /// <summary>Gets the cursor of the last batch that was applied; null = begin with all rows.</summary>
    public KvCursor? From { get; init; }

    /// <summary>Gets whether a watch without a cursor leaves the existing rows out.</summary>
    public bool FromNow { get; init; }

    /// <summary>Gets whether values are left out.</summary>
    public bool KeysOnly { get; init; }

    /// <summary>While the reader has so much left to read, no further changes are fetched.</summary>
    internal int BufferBytes { get; init; } = 16 << 20;

    /// <summary>Counts each batch; its reader releases it. Null = nothing does.</summary>
    internal Core.IResponseBudget? Budget { get; init; }
}
