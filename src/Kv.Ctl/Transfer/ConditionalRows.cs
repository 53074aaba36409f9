// Owns writing a row only over the state that its condition names (Failback law).
using Kv.Client;
using Kv.Protocol.Watching;
using Kv.Recovery.Backup;
using Kv.Recovery.Data;
using Kv.Recovery.Standby;

namespace Kv.Ctl.Transfer;

internal sealed class ConditionalRows(IKvClient client, TimeProvider clock)
{
    /// <summary>Returns why the row was left out; null = the key has the row's state. It can be run again.</summary>
    public Task<string?> WriteAsync(KeyValueRow row, RowCondition condition, CancellationToken cancellationToken) =>
        client.TransactAsync(
            async transaction =>
            {
                // The commit checks the first read, so the second one, which has revision and TTL, is as recent.
                await transaction.GetAsync(row.Key);
                KvViewRow found = await ReadAsync(row.Key, cancellationToken);
                KvViewRow wanted = row.IsAbsent || row.Expires <= clock.GetUtcNow()
                    ? new KvViewRow { Key = row.Key }
                    : new KvViewRow { Key = row.Key, Value = row.Value, Expires = row.Expires };
                if (RowDiff.HaveSameValue(found, wanted) && RowDiff.ExpireTogether(found, wanted))
                {
                    return null;
                }

                string? why = await WhyChangedAsync(found, condition, cancellationToken);
                if (why is null)
                {
                    Write(transaction, wanted);
                }

                return why;
            },
            cancellationToken);

    /// <summary>A put-if-absent would turn the TTL into a lease.</summary>
    private void Write(KvTransaction transaction, KvViewRow row)
    {
        if (row.Value is { } value)
        {
            TimeSpan? left = row.Expires is { } end ? RemainingTtl.Capped(end - clock.GetUtcNow()) : null;
            transaction.Put(row.Key, value, new PutOptions { TimeToLive = left });
        }
        else
        {
            transaction.Delete(row.Key);
        }
    }

    private async Task<KvViewRow> ReadAsync(ReadOnlyMemory<byte> key, CancellationToken cancellationToken) =>
        await client.GetWithRevisionAsync(key, options: null, cancellationToken) is { } found
            ? new KvViewRow
            {
                Key = key,
                Value = found.Value,
                Revision = found.Revision,
                Expires = clock.GetUtcNow() + found.TimeToLive,
            }
            : new KvViewRow { Key = key };

    private async Task<string?> WhyChangedAsync(
        KvViewRow found, RowCondition condition, CancellationToken cancellationToken)
    {
        if (found.Value is not null)
        {
            return condition.IsAbsent || found.Revision != condition.Revision ? "has been written"
                : RowDiff.ExpireTogether(found, found with { Expires = condition.Expires }) ? null
                : "has been touched";
        }

        Changed deleted =
            condition.IsAbsent ? await FindDeleteAsync(found.Key, condition.Revision, cancellationToken) : Changed.Yes;
        return deleted switch
        {
            Changed.No => null,
            Changed.Maybe => "may have been written and deleted",
            _ => "has been deleted, or has expired,",
        };
    }

    private async Task<Changed> FindDeleteAsync(
        ReadOnlyMemory<byte> key, ulong since, CancellationToken cancellationToken)
    {
        var range = new KvRange(key, (byte[])[.. key.Span, 0]);
        KvChanges first = await client.WatchAsync(range, new KvWatchOptions { FromNow = true }, cancellationToken)
            .FirstAsync(cancellationToken);
        var cursor = new KvCursor(first.Cursor.ClusterId, RevisionMap.Zero.With(KeyInterval.All, since));
        return (await RememberedDeletes.ReadAsync(client, range, cursor, cancellationToken)).Find(key.Span);
    }
}
