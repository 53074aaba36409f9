namespace Kv.Client;

/// <summary>A value with its revision.</summary>
/// <param name="Value">The value, which may be empty. The array is the caller's own copy.</param>
/// <param name="Revision">The revision of the key's last write.</param>
public readonly record struct ValueWithRevision(byte[] Value, ulong Revision)
{
    /// <summary>Gets the key's remaining TTL at the time of the read; null if the key does not expire.</summary>
    public TimeSpan? TimeToLive { get; init; }
}
