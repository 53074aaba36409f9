namespace Kv.Client;

/// <summary>A failed condition of a batch.</summary>
public sealed record KvConflict
{
    /// <summary>Gets the key of the condition.</summary>
    public required ReadOnlyMemory<byte> Key { get; init; }

    /// <summary>
    /// Gets the key's current value; null if the key is absent or <see cref="CurrentDropped"/> is set.
    /// </summary>
    public ValueWithRevision? Current { get; init; }

    /// <summary>Gets whether the key's value was omitted, because the response would have been too large.</summary>
    public bool CurrentDropped { get; init; }
}
