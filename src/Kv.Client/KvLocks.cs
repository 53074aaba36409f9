// Takes locks, over any client. A lock is an ordinary key under a lease; its value names who holds it, with a mark of
// the call that took it, by which that call knows its own write when the answer was lost.
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Text;
using Kv.Client.Core;
using Microsoft.Extensions.Logging;

namespace Kv.Client;

/// <summary>Provides distributed locks and leader election. They require protocol 5 on every store.</summary>
public static class KvLocks
{
    private const string MarkStart = " #";
    private const int MarkDigits = 16;

    /// <summary>Between two looks at a lock that another has: a read, which costs the cluster little.</summary>
    private static readonly TimeSpan WaitMin = TimeSpan.FromMilliseconds(5);

    private static readonly TimeSpan WaitMax = TimeSpan.FromMilliseconds(100);

    /// <summary>For taking back what may have been taken, when the caller has given up.</summary>
    private static readonly TimeSpan ForgetTime = TimeSpan.FromSeconds(1);

    /// <summary>Between two attempts while the cluster is unavailable.</summary>
    private static readonly TimeSpan OutagePause = TimeSpan.FromMilliseconds(250);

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
        var attempt = new Attempt(client, name, options ?? KvLockOptions.Default);
        while (true)
        {
            try
            {
                if (await attempt.TakeAsync(cancellationToken).ConfigureAwait(false) is { } taken)
                {
                    return taken;
                }

                await attempt.WaitAsync(cancellationToken).ConfigureAwait(false);
            }
            catch (KvException cause) when (options is { WaitThroughOutages: true } && IsOutage(cause))
            {
                await PauseAsync(client, name, options, cause, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    /// <inheritdoc cref="LockAsync(IKvClient, string, KvLockOptions?, CancellationToken)"/>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<KvLock> LockAsync(
        this IKvClient client, string name, CancellationToken cancellationToken) =>
        client.LockAsync(name, KvLockOptions.Default, cancellationToken);

    /// <inheritdoc cref="TryLockAsync(IKvClient, string, KvLockOptions?, CancellationToken)"/>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<KvLock?> TryLockAsync(
        this IKvClient client, string name, CancellationToken cancellationToken) =>
        client.TryLockAsync(name, KvLockOptions.Default, cancellationToken);

    /// <inheritdoc cref="TryLockAsync(IKvClient, string, KvLockOptions?, CancellationToken)"/>
    [OverloadResolutionPriority(-1)]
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
        new Attempt(client, name, options ?? KvLockOptions.Default).TakeAsync(cancellationToken);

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
        if (held is not { } value)
        {
            return null;
        }

        string text = Encoding.UTF8.GetString(value.Value);
        int mark = text.Length - MarkDigits - MarkStart.Length;
        return mark >= 0 && string.CompareOrdinal(text, mark, MarkStart, 0, MarkStart.Length) == 0
            ? text[..mark]
            : text;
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
        options = (options ?? KvLockOptions.Default) with { WaitThroughOutages = true };
        while (true)
        {
            KvLock leadership = await client.LockAsync(name, options, cancellationToken).ConfigureAwait(false);
            KvException? failure = null;
            await using (leadership.ConfigureAwait(false))
            {
                using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, leadership.Lost);
                try
                {
                    await lead(leadership, ending.Token).ConfigureAwait(false);
                    if (!leadership.Lost.IsCancellationRequested)
                    {
                        return;
                    }
                }
                catch (OperationCanceledException) when (
                    leadership.Lost.IsCancellationRequested && !cancellationToken.IsCancellationRequested)
                {
                    // The next turn follows.
                }
                catch (KvException cause) when (cause is KvLockLostException || IsOutage(cause))
                {
                    failure = cause;
                }
            }

            if (failure is not null)
            {
                await PauseAsync(client, name, options, failure, cancellationToken).ConfigureAwait(false);
            }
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

    private static bool IsOutage(Exception? cause) =>
        cause is KvTimeoutException or KvUndeterminedException or KvDiskFullException
            or KvUnavailableException { IsClosed: false }
        || (cause is KvBatchException or KvMultiGetException or KvDeleteRangeException
            && IsOutage(cause.InnerException));

    private static KvClientOptions? OptionsOf(IKvClient client) =>
        client is DelegatingKvClient decorator ? OptionsOf(decorator.Inner) : (client as KvClient)?.Options;

    private static TimeProvider ClockOf(IKvClient client, KvLockOptions options) =>
        options.Clock ?? OptionsOf(client)?.Clock ?? TimeProvider.System;

    private static Task PauseAsync(
        IKvClient client, string name, KvLockOptions options, KvException cause, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        OptionsOf(client)?.LoggerFactory?.CreateLogger("Kv.Client")
            .LogWarning("will try again to take the lock {Name}: {Reason}", name, cause.Message);
        return Task.Delay(OutagePause, options.Clock ?? TimeProvider.System, cancellationToken);
    }

    /// <summary>One call that wants a lock.</summary>
    private sealed class Attempt
    {
        private readonly IKvClient _client;
        private readonly TimeProvider _clock;
        private readonly TimeProvider _pollClock;
        private readonly string _name;
        private readonly byte[] _key;
        private readonly byte[] _value;
        private readonly TimeSpan _timeToLive;

        public Attempt(IKvClient client, string name, KvLockOptions options)
        {
            ArgumentNullException.ThrowIfNull(client);
            _client = client;
            _clock = ClockOf(client, options);

            // In real time, so that a waiter sees a release while a test's clock stands still.
            _pollClock = options.Clock ?? TimeProvider.System;
            _name = name;
            _key = TextBytes.Of(name, nameof(name));
            _timeToLive = options.TimeToLive;
            string owner = options.Owner ?? string.Create(
                CultureInfo.InvariantCulture, $"{Environment.MachineName}/{Environment.ProcessId}");
            string mark = RandomNumberGenerator.GetHexString(MarkDigits, lowercase: true);
            _value = TextBytes.Of(owner + MarkStart + mark, nameof(options));
        }

        /// <summary>Null = another has it.</summary>
        public async ValueTask<KvLock?> TakeAsync(CancellationToken cancellationToken)
        {
            long sentAt = _clock.GetTimestamp();
            try
            {
                ConditionalReceipt? receipt = await PutAsync(cancellationToken).ConfigureAwait(false);
                if (receipt is { Applied: true })
                {
                    // After a slow write little of the time may be left: a renewal counts it from now.
                    return _clock.GetElapsedTime(sentAt) > _timeToLive / 2
                        ? await TakeOwnAsync(receipt.Revision, cancellationToken).ConfigureAwait(false)
                        : new KvLock(_client, _clock, _name, receipt.Revision, _timeToLive, sentAt);
                }

                ValueWithRevision? held = receipt is { CurrentDropped: false }
                    ? receipt.Current
                    : await _client.GetWithRevisionAsync(_key, options: null, cancellationToken).ConfigureAwait(false);
                return held is { } value && value.Value.AsSpan().SequenceEqual(_value)
                    ? await TakeOwnAsync(value.Revision, cancellationToken).ConfigureAwait(false)
                    : null;
            }
            catch (Exception cause) when (cause is KvUndeterminedException or OperationCanceledException)
            {
                // It may have been taken: the caller's next call must not wait for this one.
                using var late = new CancellationTokenSource(ForgetTime, _clock);
                await KvLock.TryAsync(
                    () => _client.CompareAndDeleteAsync(_key, KvExpectation.Value(_value), late.Token))
                    .ConfigureAwait(false);
                throw;
            }
        }

        /// <summary>Until it looks as if nobody had it.</summary>
        public async ValueTask WaitAsync(CancellationToken cancellationToken)
        {
            TimeSpan wait = WaitMin;
            while (await _client.ExistsAsync(_key, cancellationToken).ConfigureAwait(false))
            {
                await Task.Delay(wait, _pollClock, cancellationToken).ConfigureAwait(false);
                wait = wait * 2 < WaitMax ? wait * 2 : WaitMax;
            }
        }

        /// <summary>Null = nobody knows what became of it.</summary>
        private async ValueTask<ConditionalReceipt?> PutAsync(CancellationToken cancellationToken)
        {
            try
            {
                return await _client.PutIfAbsentAsync(
                    _key, _value, new PutOptions { TimeToLive = _timeToLive }, cancellationToken).ConfigureAwait(false);
            }
            catch (KvUndeterminedException) when (!cancellationToken.IsCancellationRequested)
            {
                return null;
            }
        }

        /// <summary>
        /// This call has it already, from a write whose answer was lost. How much of its time has passed nobody knows.
        /// </summary>
        private async ValueTask<KvLock?> TakeOwnAsync(ulong token, CancellationToken cancellationToken)
        {
            long sentAt = _clock.GetTimestamp();
            ConditionalReceipt renewed = await _client.TouchAsync(
                _key, KvExpectation.Revision(token), _timeToLive, cancellationToken).ConfigureAwait(false);
            return renewed.Applied ? new KvLock(_client, _clock, _name, token, _timeToLive, sentAt) : null;
        }
    }
}
