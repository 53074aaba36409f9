// Owns a lock while somebody holds it: renewal, and the moment from which on it may be another's. Invariant: that
// moment is counted from when the last successful renewal was first sent, so the store ends the lease no earlier
// (Expiry law).
using Google.Protobuf;
using Kv.Client.Core;
using Microsoft.Extensions.Logging;

namespace Kv.Client;

/// <summary>
/// A held lock, which the client renews in the background until it is disposed. A holder that is paused or disconnected
/// for longer than the TTL loses the lock, and <see cref="Lost"/> is then canceled. To reject the late writes of a
/// former holder, use <see cref="WriteBatch.Require(KvLock)"/> or the fencing <see cref="Token"/>. This type is
/// thread-safe.
/// </summary>
public sealed class KvLock : IAsyncDisposable
{
    /// <summary>A twentieth of the time is left unused, since clocks run at different speeds.</summary>
    private const int ReserveParts = 20;

    private const int RenewalsPerTime = 3;

    /// <summary>After a renewal that failed.</summary>
    private const int RetriesPerTime = 30;

    private readonly IKvClient _client;
    private readonly TimeProvider _clock;
    private readonly TimeSpan _timeToLive;
    private readonly byte[] _value;
    private readonly CancellationTokenSource _lost;
    private readonly CancellationTokenSource _released = new();
    private readonly Task _renewing;
    private long _renewedAt;
    private int _isReleased;
    private volatile Exception? _renewalFailure;

    /// <summary>A renewal has found the key absent, or another's.</summary>
    private volatile bool _isGone;

    /// <summary>The client has moved to another site, which may have a copy of the key.</summary>
    private volatile bool _hasLeftSite;

    internal KvLock(
        IKvClient client, TimeProvider clock, string name, ulong token, TimeSpan timeToLive, long sentAt, bool isTicket,
        byte[] value, CancellationToken siteLeft)
    {
        _value = value;
        _client = client;
        _clock = clock;
        _timeToLive = timeToLive;
        _lost = new CancellationTokenSource(Timeout.InfiniteTimeSpan, clock);
        Name = name;
        Token = token;
        Lost = _lost.Token;
        Extend(sentAt);
        if (IsLost)
        {
            // The timer would fire only after the caller has begun its work.
            _lost.Cancel();
        }

        _renewing = RenewAsync(until: isTicket ? CancellationToken.None : Lost, siteLeft);
    }

    /// <summary>Gets the lock's name, which is its key.</summary>
    public string Name { get; }

    /// <summary>
    /// Gets the fencing token, which increases with every acquisition. An external system that rejects tokens below the
    /// highest it has seen keeps out former holders.
    /// </summary>
    public ulong Token { get; }

    /// <summary>
    /// Gets a token that is canceled when the lock may have been lost. Releasing the lock does not cancel it. The
    /// cancellation comes late if the process was suspended, and up to 0.1 s after its machine has woken.
    /// </summary>
    public CancellationToken Lost { get; }

    /// <summary>Gets why the lock was lost; null = it was not.</summary>
    public string? LostReason => IsLost ? WhyLost : null;

    /// <summary>
    /// Gets whether the lock is certainly held now, provided that clock rates differ by less than 5 %.
    /// </summary>
    public bool IsHeld => !IsLost && Volatile.Read(ref _isReleased) == 0;

    /// <summary>Gets how long the lock is sure to be held without another renewal; zero once it is not held.</summary>
    public TimeSpan TimeLeft => IsHeld && Left is { Ticks: > 0 } left ? left : TimeSpan.Zero;

    /// <summary>Also asks the clock, since the timer of <see cref="Lost"/> may be late. A release is no loss.</summary>
    internal bool IsLost =>
        _isGone || _hasLeftSite || Lost.IsCancellationRequested
        || (Left <= TimeSpan.Zero && Volatile.Read(ref _isReleased) == 0);

    internal string WhyLost => _hasLeftSite ? "another site has become the primary"
        : _isGone ? "its key has expired, or was deleted or overwritten"
        : $"no renewal succeeded in time: {_renewalFailure?.Message ?? WhyNoResponse}";

    /// <summary>The key with all prefixes of its client; null if that client may map keys in its own way.</summary>
    internal ByteString? StoredKey => KeyPrefix.Of(_client) is { } prefix
        ? UnsafeByteOperations.UnsafeWrap(prefix.Add(TextBytes.Of(Name, nameof(Name))))
        : null;

    /// <summary>A fair caller's place in the queue, which ends with the lock: so the next waiter wakes once.</summary>
    internal KvLock? Ticket { get; set; }

    private string WhyNoResponse => KvClient.Inside(_client)?.LastFailure is { } failure
        ? $"the cluster did not respond ({failure})"
        : "the cluster did not respond, or this process was paused";

    private TimeSpan Left => _timeToLive - (_timeToLive / ReserveParts)
        - _clock.GetElapsedTime(Volatile.Read(ref _renewedAt));

    /// <summary>
    /// Releases the lock. An unreachable cluster is not an error: this method waits while the lock is held, and the
    /// client then keeps trying in the background.
    /// </summary>
    public ValueTask DisposeAsync() => ReleaseAfterAsync(Task.CompletedTask);

    /// <summary>Stops renewing, and releases the lock when the holder has ended. Otherwise it expires.</summary>
    internal async ValueTask ReleaseAfterAsync(Task holder)
    {
        if (Interlocked.Exchange(ref _isReleased, 1) == 1)
        {
            return;
        }

        Task leaving = LeaveQueueAsync();
        await StopRenewingAsync().ConfigureAwait(false);
        await holder.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        TimeSpan left = Left;
        bool isGone = _isGone && !_hasLeftSite;
        if ((_hasLeftSite || !Lost.IsCancellationRequested) && left > TimeSpan.Zero)
        {
            _lost.CancelAfter(_hasLeftSite ? TimeSpan.Zero : Timeout.InfiniteTimeSpan);
            using var late = new CancellationTokenSource(left, _clock);
            isGone = await TryAsync(() => DeleteAsync(late.Token)).ConfigureAwait(false) is not null;
        }

        if (!isGone)
        {
            _ = DeleteAfterOutageAsync();
        }

        await leaving.ConfigureAwait(false);
        _lost.Dispose();
        _released.Dispose();
    }

    /// <summary>Null = nobody knows what became of it.</summary>
    internal static async ValueTask<ConditionalReceipt?> TryAsync(Func<ValueTask<ConditionalReceipt>> write)
    {
        try
        {
            return await write().ConfigureAwait(false);
        }
        catch (Exception cause) when (cause is KvException or OperationCanceledException or ObjectDisposedException)
        {
            return null;
        }
    }

    private Task LeaveQueueAsync() => Ticket?.DisposeAsync().AsTask() ?? Task.CompletedTask;

    private void Extend(long sentAt)
    {
        Volatile.Write(ref _renewedAt, sentAt);
        LeaseTimer.Set(_lost.CancelAfter, () => Left, _timeToLive);
        if (_hasLeftSite)
        {
            _lost.CancelAfter(TimeSpan.Zero);
        }
    }

    private Task StopRenewingAsync()
    {
        Cancel(_released);
        return _renewing;

        // On this thread, so that the simulator can run it.
        static void Cancel(CancellationTokenSource source) => source.Cancel();
    }

    /// <summary>A switchover copies the key with its value, and gives it another revision.</summary>
    private async ValueTask<ConditionalReceipt> DeleteAsync(CancellationToken cancellationToken)
    {
        byte[] key = TextBytes.Of(Name, nameof(Name));
        ConditionalReceipt receipt = await _client
            .CompareAndDeleteAsync(key, KvExpectation.Revision(Token), cancellationToken).ConfigureAwait(false);
        return receipt is { Applied: false, Current: { } copy } && copy.Value.AsSpan().SequenceEqual(_value)
            ? await _client.CompareAndDeleteAsync(key, KvExpectation.Value(_value), cancellationToken)
                .ConfigureAwait(false)
            : receipt;
    }

    /// <summary>A new leader gives each lease its full TTL again, and the next holder would wait for that.</summary>
    private async Task DeleteAfterOutageAsync()
    {
        using var work = new BackgroundWork(_client, "lock release", Name) { Clock = _clock };
        await work.RetryAsync(
            () => DeleteAsync(CancellationToken.None).AsTask(), BackgroundWork.IsOutage, CancellationToken.None)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task RenewAsync(CancellationToken until, CancellationToken siteLeft)
    {
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(until, _released.Token);
        using var work = new BackgroundWork(_client, "lock", Name);
        using CancellationTokenRegistration? closing = KvClient.Inside(_client)?.Closed.Register(OnClientClosed);
        using CancellationTokenRegistration leaving = siteLeft.Register(OnSiteLeft);
        TimeSpan wait = _timeToLive / RenewalsPerTime;
        while (!_isGone)
        {
            await Pause.ForAsync(wait, _clock, ending.Token).ConfigureAwait(false);
            if (ending.IsCancellationRequested)
            {
                break;
            }

            wait = await TryRenewAsync(ending.Token).ConfigureAwait(false);
            if (!ending.IsCancellationRequested)
            {
                work.Report(_renewalFailure);
            }
        }

        if (until.CanBeCanceled && LostReason is { } reason)
        {
            work.Log?.LogWarning("the lock {Name} was lost: {Reason}", Name, reason);
        }

        await LeaveQueueAsync().ConfigureAwait(false);
    }

    /// <summary>No renewal can succeed any more, so the holder need not wait for the TTL to find that out.</summary>
    private void OnClientClosed()
    {
        _renewalFailure = KvUnavailableException.Closed();
        _lost.CancelAfter(TimeSpan.Zero);
    }

    /// <summary>After an emergency promotion, the lock is free at the new site.</summary>
    private void OnSiteLeft()
    {
        _hasLeftSite = true;
        _lost.CancelAfter(TimeSpan.Zero);
    }

    /// <summary>Returns the time until the next renewal.</summary>
    private async Task<TimeSpan> TryRenewAsync(CancellationToken cancellationToken)
    {
        long sentAt = _clock.GetTimestamp();
        try
        {
            ConditionalReceipt receipt = await _client.TouchAsync(
                TextBytes.Of(Name, nameof(Name)), KvExpectation.Revision(Token), _timeToLive, cancellationToken)
                .ConfigureAwait(false);
            _isGone = !receipt.Applied;
        }
        catch (Exception cause) when (cause is not OutOfMemoryException)
        {
            // A renewal is canceled when the TTL ends. The failure before it says why the lock was lost.
            _renewalFailure = cancellationToken.IsCancellationRequested ? _renewalFailure : cause;
            return _timeToLive / RetriesPerTime;
        }

        if (_isGone)
        {
            _lost.CancelAfter(TimeSpan.Zero);
            return TimeSpan.Zero;
        }

        _renewalFailure = null;
        Extend(sentAt);
        TimeSpan next = (_timeToLive / RenewalsPerTime) - _clock.GetElapsedTime(sentAt);
        return next > TimeSpan.Zero ? next : TimeSpan.Zero;
    }
}
