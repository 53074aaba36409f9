using Kv.Client;
using Kv.Protocol;
using Kv.Recovery.Text;

namespace Kv.Recovery.Backup.Partial;

/// <summary>The rows of a backup that a partial restore selects, under the keys that they get in the cluster.</summary>
internal sealed class RestoredRange
{
    private readonly FinishedBackup _backup;
    private readonly byte[] _prefix;
    private readonly byte[] _to;

    /// <exception cref="RecoveryException">The backup covers no key with the prefix within the bounds.</exception>
    public RestoredRange(FinishedBackup backup, byte[] prefix, byte[] to, KvRange? bounds = null)
    {
        _backup = backup;
        _prefix = prefix;
        _to = to;

        // Outside of a saved range the backup knows nothing, so no key there may count as deleted.
        KvRange prefixed = KvRange.Prefix(prefix);
        Source = prefixed.And(bounds ?? KvRange.All)?.And(backup.Manifest.Range ?? KvRange.All)
            ?? throw RecoveryException.Failure($"{backup.Folder} holds a range without any of the selected keys");
        bool endsWithPrefix = Source.End.Span.SequenceEqual(prefixed.End.Span);
        Target = new KvRange(Move(Source.Start.Span), endsWithPrefix ? KvRange.Prefix(to).End : Move(Source.End.Span));
    }

    /// <summary>Whether the backup's locks count as ordinary keys with a TTL.</summary>
    public bool IncludesLocks { get; init; }

    /// <summary>Is added to each sequence, where the cluster has lost its later positions.</summary>
    public long SequenceGap { get; init; }

    /// <summary>In the backup.</summary>
    public KvRange Source { get; }

    /// <summary>In the cluster.</summary>
    public KvRange Target { get; }

    /// <exception cref="RecoveryException">On the way: a key would be too long with its new prefix.</exception>
    public async IAsyncEnumerable<KvViewRow> ReadAsync()
    {
        DateTimeOffset readAt = _backup.Manifest.PointTime;
        await foreach (KvViewRow row in _backup.ReadRangeAsync(Source))
        {
            byte[] key = Move(row.Key.Span);
            if (key.Length > Limits.KeyBytesCeiling)
            {
                throw RecoveryException.Failure(
                    $"with the prefix of --to a key would have {key.Length} bytes, above the limit of "
                        + $"{Limits.KeyBytesCeiling}; nothing was written. It is {ByteText.Format(row.Key.Span)}");
            }

            long? sequence = row.Sequence is { } next ? Protocol.SequenceGap.Add(next, SequenceGap) : null;
            KvViewRow moved = row with { Key = key, Sequence = sequence };
            yield return IncludesLocks ? LeasedRows.AsData(moved, readAt) : LeasedRows.AsDataUnlessLock(moved, readAt);
        }
    }

    private byte[] Move(ReadOnlySpan<byte> key) => [.. _to, .. key[_prefix.Length..]];
}
