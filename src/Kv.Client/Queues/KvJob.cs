using Kv.Client.Core;

namespace Kv.Client.Queues;

/// <summary>One attempt at a job, as its handler sees it.</summary>
public sealed class KvJob
{
    private readonly JobCompletion _completion;

    internal KvJob(string id, JobRecord record, JobCompletion completion)
    {
        Id = id;
        Attempt = record.Attempts;
        Payload = record.Payload;
        _completion = completion;
    }

    /// <summary>Gets the id, which all attempts share. Pass it to other systems as an idempotency key.</summary>
    public string Id { get; }

    /// <summary>Gets the number of this attempt, from 1.</summary>
    public int Attempt { get; }

    /// <summary>Gets the job's data.</summary>
    public KvBytes Payload { get; }

    /// <summary>
    /// Completes the job in one transaction with other writes, which therefore commit exactly once. The function runs
    /// again after a conflict, an outage or a rejection by a quota, for as long as the claim holds, so it must have no
    /// side effects.
    /// </summary>
    /// <param name="work">Reads and writes through the <see cref="KvTransaction"/>.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>The commit.</returns>
    /// <exception cref="KvClaimLostException">The job is completed already, or another worker has it.</exception>
    /// <exception cref="KvException">The transaction failed. Let the exception end the handler.</exception>
    public Task CompleteAsync(Func<KvTransaction, Task> work, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(work);
        return _completion.RunAsync(work, cancellationToken);
    }

    /// <inheritdoc cref="CompleteAsync(Func{KvTransaction, Task}, CancellationToken)"/>
    public Task CompleteAsync<T>(Func<KvTransaction, Task<T>> work, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(work);
        return _completion.RunAsync(
            async transaction =>
            {
                T result = await work(transaction).ConfigureAwait(false);
                if (PendingWork.IsIn(result))
                {
                    throw TransactionFunction.NotAwaited(result!.GetType());
                }
            },
            cancellationToken);
    }
}
