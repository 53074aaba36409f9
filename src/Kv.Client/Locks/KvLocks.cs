// Takes locks, over any client. A lock is an ordinary key under a lease; its value names who holds it, with a mark of
// the call that took it, by which that call knows its own write when the answer was lost.
using System.Runtime.CompilerServices;
using Kv.Client.Core;

namespace Kv.Client;

/// <summary>Provides distributed locks and leader election.</summary>
public static class KvLocks
{
    /// <summary>
    /// Waits until a lock is free, and acquires it. Locks are not reentrant: a second acquisition by the holder waits
    /// too.
    /// </summary>
    /// <param name="client">The client.</param>
    /// <param name="name">The lock's name, an ordinary key.</param>
    /// <param name="timeToLive">The time after which the lock expires if its holder crashes.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>The held lock; dispose it to release it.</returns>
    /// <exception cref="KvException">The request was invalid, timed out, or could not be sent.</exception>
    public static ValueTask<KvLock> LockAsync(
        this IKvClient client, string name, TimeSpan timeToLive, CancellationToken cancellationToken = default) =>
        client.LockAsync(name, new KvLockOptions { TimeToLive = timeToLive }, cancellationToken);

    /// <summary>
    /// Waits until a lock is free, and acquires it. Locks are not reentrant: a second acquisition by the holder waits
    /// too.
    /// </summary>
    /// <param name="client">The client.</param>
    /// <param name="name">The lock's name, an ordinary key.</param>
    /// <param name="options">The lock options; null = the defaults.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>The held lock; dispose it to release it.</returns>
    /// <exception cref="KvException">The request was invalid, timed out, or could not be sent.</exception>
    public static async ValueTask<KvLock> LockAsync(
        this IKvClient client, string name, KvLockOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        using BackgroundWork wait = NewWork(client, "lock wait", name, options);
        var attempt = new LockAttempt(client, name, options ?? KvLockOptions.Default, () => wait.Report(cause: null));
        while (true)
        {
            try
            {
                return await attempt.WaitAndTakeAsync(cancellationToken).ConfigureAwait(false);
            }
            catch (KvException cause) when (options is { WaitThroughOutages: true } && BackgroundWork.IsOutage(cause))
            {
                await wait.BackOffAsync(cause, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    /// <inheritdoc cref="LockAsync(IKvClient, string, KvLockOptions?, CancellationToken)"/>
    public static ValueTask<KvLock> LockAsync(
        this IKvClient client, string name, CancellationToken cancellationToken) =>
        client.LockAsync(name, KvLockOptions.Default, cancellationToken);

    /// <inheritdoc cref="TryLockAsync(IKvClient, string, KvLockOptions?, CancellationToken)"/>
    public static ValueTask<KvLock?> TryLockAsync(
        this IKvClient client, string name, CancellationToken cancellationToken) =>
        client.TryLockAsync(name, KvLockOptions.Default, cancellationToken);

    /// <inheritdoc cref="TryLockAsync(IKvClient, string, KvLockOptions?, CancellationToken)"/>
    public static ValueTask<KvLock?> TryLockAsync(
        this IKvClient client, string name, TimeSpan timeToLive, CancellationToken cancellationToken = default) =>
        client.TryLockAsync(name, new KvLockOptions { TimeToLive = timeToLive }, cancellationToken);

    /// <summary>Acquires a lock if it is free, without waiting.</summary>
    /// <param name="client">The client.</param>
    /// <param name="name">The lock's name, an ordinary key.</param>
    /// <param name="options">The lock options; null = the defaults.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>The held lock, or null if another client holds it.</returns>
    /// <exception cref="KvException">The request was invalid, timed out, or could not be sent.</exception>
    public static ValueTask<KvLock?> TryLockAsync(
        this IKvClient client, string name, KvLockOptions? options = null,
        CancellationToken cancellationToken = default) =>
        new LockAttempt(client, name, options ?? KvLockOptions.Default).TryTakeAsync(cancellationToken);

    /// <summary>Gets the holder of a lock.</summary>
    /// <param name="client">The client.</param>
    /// <param name="name">The lock's name, an ordinary key.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>The holder's <see cref="KvLockOptions.Owner"/>, or null if the lock is free.</returns>
    /// <exception cref="KvException">The request was invalid, timed out, or could not be sent.</exception>
    public static async ValueTask<string?> LockOwnerAsync(
        this IKvClient client, string name, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        ValueWithRevision? held = await client.GetWithRevisionAsync(
            TextBytes.Of(name, nameof(name)), options: null, cancellationToken).ConfigureAwait(false);
        return held is { } value ? LockProtocol.OwnerOf(value.Value) : null;
    }

    /// <summary>
    /// Takes part in a leader election: of all processes that call this method with one name, one at a time runs the
    /// function. After losing leadership the process waits for its next turn, also through an outage of the cluster.
    /// The method returns when the function returns while the process leads.
    /// </summary>
    /// <param name="client">The client.</param>
    /// <param name="name">The election's name, an ordinary key.</param>
    /// <param name="options">The lock options; null = the defaults.</param>
    /// <param name="lead">
    /// Runs while this process leads. Its token is canceled when leadership is lost. An operation that fails in an
    /// outage only ends the turn.
    /// </param>
    /// <param name="cancellationToken">Leaves the election.</param>
    public static async Task LeadAsync(
        this IKvClient client,
        string name,
        KvLockOptions? options,
        Func<KvLock, CancellationToken, Task> lead,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(lead);
        options = (options ?? KvLockOptions.Default) with { WaitThroughOutages = true, Fair = true };
        var caller = new CallerContext(client);
        while (true)
        {
            KvLock leadership = await client.LockAsync(name, options, cancellationToken).ConfigureAwait(false);
            KvException? failure = null;
            await using (leadership.ConfigureAwait(false))
            {
                using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, leadership.Lost);
                Task<bool>? leading = null;
                try
                {
                    bool hasLed = await caller
                        .RunAsync(() => leading = TryLeadAsync(leadership, ending.Token), cancellationToken)
                        .ConfigureAwait(false);
                    if (hasLed && !leadership.IsLost)
                    {
                        return;
                    }
                }
                catch (OperationCanceledException) when (
                    leadership.Lost.IsCancellationRequested && !cancellationToken.IsCancellationRequested)
                {
                    // The next turn follows.
                }
                catch (KvException cause) when (cause.IsContextStuck && leading is { IsCompleted: false })
                {
                    // The function may still work, so no successor may start yet.
                    await ending.CancelAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                    _ = leadership.ReleaseAfterAsync(leading).AsTask();
                    throw;
                }
                catch (KvException cause) when (cause is KvLockLostException || BackgroundWork.IsOutage(cause))
                {
                    failure = cause;
                }
            }

            if (failure is not null)
            {
                using BackgroundWork election = NewWork(client, "election", name, options);
                await election.BackOffAsync(failure, cancellationToken).ConfigureAwait(false);
            }
        }

        async Task<bool> TryLeadAsync(KvLock leadership, CancellationToken ending)
        {
            // The lock may expire while the call waits for the caller's context.
            if (!leadership.IsHeld)
            {
                return false;
            }

            await TransactionFunction.WaitAsync(lead(leadership, ending)).ConfigureAwait(false);
            return true;
        }
    }

    /// <inheritdoc
    ///     cref="LeadAsync(IKvClient, string, KvLockOptions?, Func{KvLock, CancellationToken, Task},
    ///     CancellationToken)"/>
    public static Task LeadAsync(
        this IKvClient client,
        string name,
        Func<KvLock, CancellationToken, Task> lead,
        CancellationToken cancellationToken = default) =>
        client.LeadAsync(name, options: null, lead, cancellationToken);

    /// <summary>Follows the holder of a lock or the leader of an election.</summary>
    /// <param name="client">The client.</param>
    /// <param name="name">The name of the lock or election.</param>
    /// <param name="cancellationToken">Ends the observation.</param>
    /// <returns>The current <see cref="KvLockOptions.Owner"/>, and then each new one; null = there is none.</returns>
    /// <exception cref="KvException">The request was invalid, or the client closed.</exception>
    public static async IAsyncEnumerable<string?> ObserveLeaderAsync(
        this IKvClient client, string name, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        await foreach (KvChanges batch in client.WatchAsync(KvRange.Key(name), null, cancellationToken)
            .ConfigureAwait(false))
        {
            if (batch is [.., var last])
            {
                yield return last.Kind == KvChangeKind.Put ? LockProtocol.OwnerOf(last.Value.Span) : null;
            }
        }
    }

    internal static TimeProvider ClockOf(IKvClient client, KvLockOptions options) =>
        options.Clock ?? KvClient.Inside(client)?.Options.Clock ?? TimeProvider.System;

    private static BackgroundWork NewWork(IKvClient client, string kind, string name, KvLockOptions? options) =>
        new(client, kind, name) { Clock = options?.Clock ?? TimeProvider.System };
}
