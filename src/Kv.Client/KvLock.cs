// Owns a lock while somebody holds it: renewal, and the moment from which on it may be another's. Invariant: that
// moment is counted from when the last successful renewal was first sent, so the store ends the lease no earlier
// (Expiry law).
using Google.Protobuf;
using Kv.Client.Core;

namespace Kv.Client;

/// <summary>
/// A lock that is held; <see cref="KvLocks.LockAsync(IKvClient, string, TimeSpan, CancellationToken)"/> makes it, and
/// disposing of it lets go. It is renewed in the background. Whoever stands still for longer than its time, or is cut
/// off from the cluster, loses it: <see cref="Lost"/> says so as soon as this process runs again. What must never
/// happen twice is guarded in the store: see <see cref="WriteBatch.Require(KvLock)"/>. Safe for use from several
/// threads.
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
    private readonly CancellationTokenSource _lost;
    private readonly CancellationTokenSource _released = new();
    private readonly Task _renewing;
    private long _renewedAt;
    private int _isReleased;

    internal KvLock(
        IKvClient client, TimeProvider clock, string name, ulong token, TimeSpan timeToLive, long sentAt)
    {
        _client = client;
        _clock = clock;
        _timeToLive = timeToLive;
        _lost = new CancellationTokenSource(Timeout.InfiniteTimeSpan, clock);
        Name = name;
        Token = token;
        Lost = _lost.Token;
        Extend(sentAt);
        _renewing = RenewAsync();
    }

    /// <summary>The key that holds it.</summary>
    public string Name { get; }

    /// <summary>
    /// Rises with each holder, for ever. Systems outside the cluster that remember the highest they have seen, and
    /// refuse lower ones, keep out whoever has lost the lock and does not know it yet.
    /// </summary>
    public ulong Token { get; }

    /// <summary>
    /// Canceled when the lock may be another's. Letting go of it does not cancel. It comes late where the process was
    /// stopped, or its machine asleep.
    /// </summary>
    public CancellationToken Lost { get; }

    /// <summary>Whether nobody else can have the lock at this moment, unless clocks differ by a twentieth.</summary>
    public bool IsHeld => Volatile.Read(ref _isReleased) == 0 && !Lost.IsCancellationRequested && Left > TimeSpan.Zero;

    /// <summary>Gets how long the lock is sure to be held without another renewal; zero once it is not held.</summary>
    public TimeSpan TimeLeft => IsHeld && Left is { Ticks: > 0 } left ? left : TimeSpan.Zero;

    /// <summary>The key with all prefixes of its client; null if that client may map keys in its own way.</summary>
    internal ByteString? StoredKey => KeyPrefix.Of(_client) is { } prefix
        ? UnsafeByteOperations.UnsafeWrap(prefix.Add(TextBytes.Of(Name, nameof(Name))))
        : null;

    private TimeSpan Left => _timeToLive - (_timeToLive / ReserveParts)
        - _clock.GetElapsedTime(Volatile.Read(ref _renewedAt));

    /// <summary>
    /// Lets go, so that the next one can have it at once. That is tried for as long as the lock is held: a cluster that
    /// cannot be reached is no error, and the lock ends by itself.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _isReleased, 1) == 1)
        {
            return;
        }

        await _released.CancelAsync().ConfigureAwait(false);
        await _renewing.ConfigureAwait(false);
        TimeSpan left = Left;
        if (!Lost.IsCancellationRequested && left > TimeSpan.Zero)
        {
            _lost.CancelAfter(Timeout.InfiniteTimeSpan);
            using var late = new CancellationTokenSource(left, _clock);
            await TryAsync(() => _client.CompareAndDeleteAsync(
                TextBytes.Of(Name, nameof(Name)), KvExpectation.Revision(Token), late.Token)).ConfigureAwait(false);
        }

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

    private void Extend(long sentAt)
    {
        Volatile.Write(ref _renewedAt, sentAt);
        TimeSpan left = Left;
        _lost.CancelAfter(left > TimeSpan.Zero ? left : TimeSpan.Zero);
    }

    private async Task RenewAsync()
    {
        byte[] key = TextBytes.Of(Name, nameof(Name));
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(Lost, _released.Token);
        TimeSpan wait = _timeToLive / RenewalsPerTime;
        while (true)
        {
            await Task.Delay(wait, _clock, ending.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (ending.IsCancellationRequested)
            {
                return;
            }

            long sentAt = _clock.GetTimestamp();
            ConditionalReceipt? receipt = await TryAsync(
                () => _client.TouchAsync(key, KvExpectation.Revision(Token), _timeToLive, ending.Token))
                .ConfigureAwait(false);
            if (receipt is { Applied: false })
            {
                // Another's, or nobody's: it was ended, or deleted by hand.
                _lost.CancelAfter(TimeSpan.Zero);
                return;
            }

            wait = _timeToLive / RetriesPerTime;
            if (receipt is not null)
            {
                Extend(sentAt);
                TimeSpan next = (_timeToLive / RenewalsPerTime) - _clock.GetElapsedTime(sentAt);
                wait = next > TimeSpan.Zero ? next : TimeSpan.Zero;
            }
        }
    }
}
