// A transaction's function in every shape. The overload for an Action has the lowest priority, because a lambda that
// returns a value also converts to an Action, which would discard the value and any work that it stands for.
using System.Runtime.CompilerServices;
using Kv.Client.Core;

namespace Kv.Client;

public static partial class KvClientExtensions
{
    /// <summary>
    /// Runs a strictly serializable transaction over up to 1,000 keys and 4 MiB, in any regions. The function runs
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

    /// <inheritdoc cref="TransactAsync(IKvClient, Func{KvTransaction, Task}, CancellationToken)"/>
    [OverloadResolutionPriority(-1)]
    public static Task TransactAsync(
        this IKvClient client, Func<KvTransaction, ValueTask> work, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(work);
        return client.TransactAsync(transaction => work(transaction).AsTask(), cancellationToken);
    }

    /// <inheritdoc cref="IKvClient.TransactAsync"/>
    [OverloadResolutionPriority(-1)]
    public static Task<T> TransactAsync<T>(
        this IKvClient client, Func<KvTransaction, ValueTask<T>> work, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(work);
        return client.TransactAsync<T>(transaction => work(transaction).AsTask(), cancellationToken);
    }

    /// <inheritdoc cref="IKvClient.TransactAsync"/>
    [OverloadResolutionPriority(-2)]
    public static Task<T> TransactAsync<T>(
        this IKvClient client, Func<KvTransaction, T> work, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(work);
        return PendingWork.IsAwaitable(typeof(T))
            ? throw TransactionFunction.NotAwaited(typeof(T))
            : client.TransactAsync<T>(transaction => Task.FromResult(work(transaction)), cancellationToken);
    }

    /// <inheritdoc cref="TransactAsync(IKvClient, Func{KvTransaction, Task}, CancellationToken)"/>
    [OverloadResolutionPriority(-3)]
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
