// A transaction's function in every shape. An async lambda would fit a function that returns a ValueTask as well as one
// that returns a Task, so the former has no overload of its own, and takes the one for any result.
using Kv.Client.Core;

namespace Kv.Client;

public static partial class KvClientExtensions
{
    /// <summary>
    /// Runs a strictly serializable transaction over up to 10,000 keys and 8 MiB, in any regions. The function runs
    /// again after a conflict, so it must have no side effects. If it throws, nothing is written.
    /// </summary>
    /// <param name="client">The client.</param>
    /// <param name="work">Reads and writes through the <see cref="KvTransaction"/>.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <exception cref="InvalidOperationException">The function did not await its work.</exception>
    /// <exception cref="KvUndeterminedException">The write may or may not have taken effect.</exception>
    /// <exception cref="KvException">The request was invalid, timed out, or was rejected.</exception>
    public static Task TransactAsync(
        this IKvClient client, Func<KvTransaction, Task> work, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(work);
        return client.TransactAsync(
            async transaction =>
            {
                await TransactionFunction.WaitAsync(work(transaction)).ConfigureAwait(false);
                return true;
            },
            cancellationToken);
    }

    /// <inheritdoc cref="IKvClient.TransactAsync"/>
    public static Task<T> TransactAsync<T>(
        this IKvClient client, Func<KvTransaction, ValueTask<T>> work, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(work);
        return client.TransactAsync<T>(transaction => work(transaction).AsTask(), cancellationToken);
    }

    /// <inheritdoc cref="IKvClient.TransactAsync"/>
    public static Task<T> TransactAsync<T>(
        this IKvClient client, Func<KvTransaction, T> work, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(work);
        return work is Func<KvTransaction, ValueTask> awaited ? RunAsync(awaited)
            : PendingWork.IsAwaitable(typeof(T)) ? throw TransactionFunction.NotAwaited(typeof(T))
            : client.TransactAsync<T>(transaction => Task.FromResult(work(transaction)), cancellationToken);

        async Task<T> RunAsync(Func<KvTransaction, ValueTask> function)
        {
            await client.TransactAsync(transaction => function(transaction).AsTask(), cancellationToken)
                .ConfigureAwait(false);
            return default!;
        }
    }

    /// <inheritdoc cref="TransactAsync(IKvClient, Func{KvTransaction, Task}, CancellationToken)"/>
    public static Task TransactAsync(
        this IKvClient client, Action<KvTransaction> work, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(work);
        return client.TransactAsync(
            transaction =>
            {
                work(transaction);
                return Task.FromResult(true);
            },
            cancellationToken);
    }
}
