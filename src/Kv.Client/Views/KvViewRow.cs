namespace Kv.Client;

/// <summary>Everything that a view holds for one key. The caller may keep its bytes.</summary>
public sealed record KvViewRow
{
    /// <summary>Gets the key.</summary>
    public required ReadOnlyMemory<byte> Key { get; init; }

    /// <summary>Gets the value; null if the key has only a sequence.</summary>
    public ReadOnlyMemory<byte>? Value { get; init; }

    /// <summary>Gets the revision of the key's last write; 0 if the key has no value.</summary>
    public ulong Revision { get; init; }

    /// <summary>Gets when the key expires, in region time; null if it has no TTL or is under a lease.</summary>
    public DateTimeOffset? Expires { get; init; }

    /// <summary>Gets the duration of the key's lease, as locks have one; null if it has none.</summary>
    public TimeSpan? Lease { get; init; }

    /// <summary>Gets the next number of the key's sequence; null if it has none.</summary>
    public long? Sequence { get; init; }

    /// <summary>The region time until which the lease was last renewed; null = not known.</summary>
    internal DateTimeOffset? LeaseEnd { get; init; }
}
