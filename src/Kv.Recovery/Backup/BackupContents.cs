using Kv.Client;
using Kv.Protocol;

namespace Kv.Recovery.Backup;

/// <summary>What a restore has to know of some rows before its first write.</summary>
/// <param name="SequenceCount">The sequences.</param>
/// <param name="LeaseCount">The keys with a lease.</param>
/// <param name="KeyBytesMax">The longest key.</param>
/// <param name="ValueBytesMax">The longest value.</param>
internal readonly record struct BackupContents(long SequenceCount, long LeaseCount, int KeyBytesMax, int ValueBytesMax)
{
    public long RowCount { get; private init; }

    /// <summary>Of keys and values.</summary>
    public long Bytes { get; private init; }

    public static BackupContents Of(KvViewRow row) =>
        new(row.Sequence is null ? 0 : 1, row.Lease is null ? 0 : 1, row.Key.Length, row.Value?.Length ?? 0)
        {
            RowCount = 1,
            Bytes = RowCodec.BytesOf(row),
        };

    public BackupContents Plus(BackupContents other) => new(
        SequenceCount + other.SequenceCount,
        LeaseCount + other.LeaseCount,
        Math.Max(KeyBytesMax, other.KeyBytesMax),
        Math.Max(ValueBytesMax, other.ValueBytesMax))
    {
        RowCount = RowCount + other.RowCount,
        Bytes = Bytes + other.Bytes,
    };

    /// <exception cref="RecoveryException">A cluster with these limits would reject one of the rows.</exception>
    public void RequireWithin(Limits limits)
    {
        var settings = new List<string>();
        if (KeyBytesMax > limits.KeyBytesMax)
        {
            settings.Add($"limits.keyBytesMax from {limits.KeyBytesMax} to at least {KeyBytesMax}");
        }

        if (ValueBytesMax > limits.ValueBytesMax)
        {
            settings.Add($"limits.valueBytesMax from {limits.ValueBytesMax} to at least {ValueBytesMax}");
        }

        if (settings.Count > 0)
        {
            throw RecoveryException.Failure(
                "the backup holds rows that the cluster would reject, so nothing was written; raise "
                    + $"{string.Join(" and ", settings)} on every store, and restart the stores");
        }
    }
}
