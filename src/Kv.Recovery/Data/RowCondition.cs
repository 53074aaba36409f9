namespace Kv.Recovery.Data;

/// <summary>The state that a key had when a row was saved. An import writes the row only over that state.</summary>
/// <param name="Revision">That of the key; for an absent key, that of its region.</param>
/// <param name="IsAbsent">The key had no value.</param>
internal sealed record RowCondition(ulong Revision, bool IsAbsent)
{
    /// <summary>When the key was to expire, which a touch changes without a revision; null = it had no TTL.</summary>
    public DateTimeOffset? Expires { get; init; }
}
