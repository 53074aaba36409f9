using System.Runtime.CompilerServices;

namespace Kv.Client.Queues;

/// <summary>A job that is waiting or running.</summary>
/// <param name="Id">The job's id.</param>
/// <param name="IsRunning">Whether a worker has claimed the job. That worker may have died since.</param>
/// <param name="Due">The time from which the job may run.</param>
/// <param name="Attempts">The attempts that have begun.</param>
/// <param name="Error">The last failure; null = none.</param>
/// <param name="Payload">The job's data; the whole value if it is not in the format of a job.</param>
internal sealed record QueuedJob(
    string Id, bool IsRunning, DateTimeOffset Due, int Attempts, string? Error, KvBytes Payload);

/// <summary>Lists and cancels the jobs of a queue, for kvctl.</summary>
internal sealed class QueueJobs(KvQueue queue)
{
    /// <summary>Reads the jobs that are waiting or running, lane by lane. It is not a snapshot.</summary>
    /// <returns>The jobs; first those that were never delayed.</returns>
    public async IAsyncEnumerable<QueuedJob> ReadAsync(
        [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        long lastMs = DateTimeOffset.MaxValue.ToUnixTimeMilliseconds();
        await foreach (KeyValueEntry row in queue.Client.ScanAsync(queue.Keys.ReadyJobs, cancellationToken)
            .Concat(queue.Client.ScanAsync(queue.Keys.DelayedJobs, cancellationToken)).ConfigureAwait(false))
        {
            if (queue.Keys.Parse(row.Key.Span) is { Id: { } id } key)
            {
                JobRecord record = JobRecord.Parse(row.Value) ?? new JobRecord { Payload = row.Value };
                var due = DateTimeOffset.FromUnixTimeMilliseconds(Math.Min(QueueKeys.ReadyMsOf(id, key.DueMs), lastMs));
                yield return new QueuedJob(
                    id, IsRunning: record.Claim is not null, due, record.Attempts, record.Error, record.Payload);
            }
        }
    }

    /// <summary>
    /// Deletes a job that is waiting or running. Its handler can no longer complete it, and is canceled at the next
    /// renewal of its claim.
    /// </summary>
    /// <returns>False if there is no such job.</returns>
    public async Task<bool> CancelAsync(string id, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(id);
        while (QueueKeys.IsId(id) && await FindAsync(id, cancellationToken).ConfigureAwait(false) is { } row)
        {
            // A worker may have renewed or moved the job meanwhile.
            ConditionalReceipt receipt = await queue.Client
                .CompareAndDeleteAsync(row.Key, KvExpectation.Revision(row.Revision), cancellationToken)
                .ConfigureAwait(false);
            if (receipt.Applied)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>If pages were read at once, a job could move from an unread page to one that was read.</summary>
    private static ScanOptions KeysPageByPage(KvRange range) =>
        new() { Start = range.Start, End = range.End, KeysOnly = true, PageRowsMax = int.MaxValue };

    /// <summary>In the order in which a job moves: it is ready, and then due later and later.</summary>
    private ValueTask<KeyValueEntry?> FindAsync(string id, CancellationToken cancellationToken) => queue.Client
        .ScanAsync(KvRange.Key(queue.Keys.Ready(id)), keysOnly: true, cancellationToken: cancellationToken)
        .Concat(queue.Client.ScanAsync(KeysPageByPage(queue.Keys.DelayedLaneOf(id)), cancellationToken))
        .Where(row => queue.Keys.Parse(row.Key.Span)?.Id == id)
        .Select(static row => (KeyValueEntry?)row)
        .FirstOrDefaultAsync(cancellationToken);
}
