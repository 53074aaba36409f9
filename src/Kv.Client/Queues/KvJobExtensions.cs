using Kv.Client.Core;

namespace Kv.Client.Queues;

/// <summary>Completes a job with a function that returns no <see cref="Task"/>, as a transaction may have.</summary>
public static class KvJobExtensions
{
    /// <inheritdoc cref="KvJob.CompleteAsync(Func{KvTransaction, Task}, CancellationToken)"/>
    public static Task CompleteAsync<T>(
        this KvJob job, Func<KvTransaction, ValueTask<T>> work, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(work);
        return job.CompleteAsync(transaction => work(transaction).AsTask(), cancellationToken);
    }

    /// <inheritdoc cref="KvJob.CompleteAsync(Func{KvTransaction, Task}, CancellationToken)"/>
    public static Task CompleteAsync<T>(
        this KvJob job, Func<KvTransaction, T> work, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(work);
        return work is Func<KvTransaction, ValueTask> awaited
            ? job.CompleteAsync(transaction => awaited(transaction).AsTask(), cancellationToken)
            : PendingWork.IsAwaitable(typeof(T)) ? throw TransactionFunction.NotAwaited(typeof(T))
            : job.CompleteAsync<T>(transaction => Task.FromResult(work(transaction)), cancellationToken);
    }

    /// <inheritdoc cref="KvJob.CompleteAsync(Func{KvTransaction, Task}, CancellationToken)"/>
    public static Task CompleteAsync(
        this KvJob job, Action<KvTransaction> work, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(work);
        return job.CompleteAsync(
            transaction =>
            {
                work(transaction);
                return Task.CompletedTask;
            },
            cancellationToken);
    }
}
