using Kv.Client;

namespace Kv.Recovery.Backup;

/// <summary>
/// Tells locks from data. Data has a lease if a client before 0.8.0 wrote it by a put-if-absent, or a gRPC caller by
/// PUT_LEASE. Only the value of a lock, ticket or registration ends with its holder's mark.
/// </summary>
internal static class LeasedRows
{
    /// <summary>The row as an ordinary key with a TTL, unless it is a lock.</summary>
    /// <param name="row">A row of a view or of a backup.</param>
    /// <param name="readAt">When it was read from the cluster, at the latest.</param>
    public static KvViewRow AsDataUnlessLock(KvViewRow row, DateTimeOffset readAt) =>
        row is { Lease: not null, Value: { } value } && !Protocol.LockMarks.HasMark(value.Span)
            ? AsData(row, readAt)
            : row;

    /// <summary>
    /// The row as an ordinary key with a TTL. Backups before 0.5.0 do not say when a lease ends. It then
    /// counts as renewed at the last moment, so that the key never expires early.
    /// </summary>
    /// <inheritdoc cref="AsDataUnlessLock" path="/param"/>
    public static KvViewRow AsData(KvViewRow row, DateTimeOffset readAt) => row.Lease is { } lease
        ? row with { Lease = null, LeaseEnd = null, Expires = row.LeaseEnd ?? readAt + lease }
        : row;
}
