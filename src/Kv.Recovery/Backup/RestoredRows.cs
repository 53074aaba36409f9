using Kv.Client;
using Kv.Recovery.Data;

namespace Kv.Recovery.Backup;

/// <summary>
/// Writes rows of a backup to a cluster: values with what is left of their time, locks under a new lease, sequences
/// where they stood. Writing a row again changes nothing. Safe for use by several threads.
/// </summary>
internal sealed class RestoredRows(IKvClient client, TimeProvider clock)
{
    /// <summary>An undetermined write is sent again as a new one: the outcome is the same.</summary>
    private const int AttemptsMax = 5;

    /// <summary>Locks and sequences of one block that are written at a time.</summary>
    private const int SinglesMax = 16;

    private long _endedCount;

    /// <summary>Values that were left out because their time was over.</summary>
    public long EndedCount => Interlocked.Read(ref _endedCount);

    /// <summary>
    /// Not async, so that the rows' objects can be collected while the write is in progress. Otherwise the garbage
    /// collector would copy each of them.
    /// </summary>
    /// <param name="block">Most of its rows make one entry of the log. Their bytes must never change.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    public Task WriteAsync(IReadOnlyList<KvViewRow> block, CancellationToken cancellationToken)
    {
        var batch = new WriteBatch();
        var singles = new List<Func<Task>>();
        DateTimeOffset now = clock.GetUtcNow();
        foreach (KvViewRow row in block)
        {
            AddValue(row, now, batch, singles, cancellationToken);
            if (row.Sequence is { } next)
            {
                AddSequence(row.Key, next, singles, cancellationToken);
            }
        }

        return SendAsync(batch, singles, cancellationToken);
    }

    private async Task SendAsync(WriteBatch batch, List<Func<Task>> singles, CancellationToken cancellationToken)
    {
        if (batch.Count > 0)
        {
            await RepeatAsync(async () => await client.BatchAsync(batch, cancellationToken), cancellationToken);
        }

        await Parallel.ForEachAsync(
            singles,
            new ParallelOptions { MaxDegreeOfParallelism = SinglesMax, CancellationToken = cancellationToken },
            async (write, token) => await RepeatAsync(write, token));
    }

    private void AddValue(
        KvViewRow row, DateTimeOffset now, WriteBatch batch, List<Func<Task>> singles,
        CancellationToken cancellationToken)
    {
        if (row.Value is not { } bytes)
        {
            return;
        }

        (KvBytes key, KvBytes value) = (KvBytes.Frozen(row.Key), KvBytes.Frozen(bytes));
        if (row.Lease is { } lease)
        {
            AddLock(key, value, lease, singles, cancellationToken);
        }
        else if (row.Expires is not { } end)
        {
            batch.Put(key, value);
        }
        else if (end > now)
        {
            batch.Put(key, value, new PutOptions { TimeToLive = RemainingTtl.Capped(end - now) });
        }
        else
        {
            Interlocked.Increment(ref _endedCount);
        }
    }

    // These are methods of their own, so that only their rows allocate a closure.
    private void AddSequence(KvBytes key, long next, List<Func<Task>> singles, CancellationToken cancellationToken) =>
        singles.Add(async () => await client.ResetSequenceAsync(key, next, cancellationToken));

    private void AddLock(
        KvBytes key, KvBytes value, TimeSpan lease, List<Func<Task>> singles, CancellationToken cancellationToken)
    {
        var options = new PutOptions { TimeToLive = lease, IsLease = true };
        singles.Add(async () => await client.PutIfAbsentAsync(key, value, options, cancellationToken));
    }

    private static async Task RepeatAsync(Func<Task> write, CancellationToken cancellationToken)
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                await write();
                return;
            }
            catch (KvException cause) when (
                cause is KvUndeterminedException or KvBatchException && attempt < AttemptsMax
                && !cancellationToken.IsCancellationRequested)
            {
            }
        }
    }
}
