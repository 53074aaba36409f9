using System.Globalization;

namespace Kv.Client.Core;

/// <summary>One call that wants a lock.</summary>
internal sealed class LockAttempt
{
    /// <summary>For taking back what may have been taken, when the caller has given up.</summary>
    private static readonly TimeSpan ForgetTime = TimeSpan.FromSeconds(1);

    private readonly IKvClient _client;
    private readonly TimeProvider _clock;
    private readonly LockQueue _queue;
    private readonly bool _isFair;
    private readonly bool _isTicket;
    private readonly string _name;
    private readonly byte[] _key;
    private readonly byte[] _value;
    private readonly TimeSpan _timeToLive;

    public LockAttempt(IKvClient client, string name, KvLockOptions options, Action? onResponse = null)
    {
        ArgumentNullException.ThrowIfNull(client);
        _client = client;
        _clock = HolderClock.Of(KvLocks.ClockOf(client, options));
        _queue = new LockQueue(client, name, options, onResponse);
        _isFair = options.Fair;
        _isTicket = options.IsTicket;
        _name = name;
        _key = TextBytes.Of(name, nameof(name));
        _timeToLive = options.TimeToLive;
        string owner = options.Owner ?? string.Create(
            CultureInfo.InvariantCulture, $"{Environment.MachineName}/{Environment.ProcessId}");
        _value = TextBytes.Of(LockProtocol.ValueOf(owner, options.Random()), nameof(options));
    }

    /// <summary>Null = another has it, or this call is fair and another waits for it.</summary>
    public async ValueTask<KvLock?> TryTakeAsync(CancellationToken cancellationToken) =>
        _isFair && await _queue.FindBeforeAsync(ticket: null, cancellationToken).ConfigureAwait(false) is not null
            ? null
            : await TakeAsync(cancellationToken).ConfigureAwait(false);

    public async ValueTask<KvLock> WaitAndTakeAsync(CancellationToken cancellationToken)
    {
        KvLock? taken = await TryTakeAsync(cancellationToken).ConfigureAwait(false);
        KvLock? ticket = taken is null && _isFair
            ? await _queue.JoinAsync(cancellationToken).ConfigureAwait(false)
            : null;
        try
        {
            bool mayBeFree = false;
            while (taken is null)
            {
                byte[]? before = ticket is null
                    ? null
                    : await _queue.FindBeforeAsync(ticket, cancellationToken).ConfigureAwait(false);
                if (before is not null || !mayBeFree)
                {
                    await _queue.WaitUntilAbsentAsync(before ?? _key, cancellationToken).ConfigureAwait(false);
                }

                mayBeFree = before is not null;
                taken = before is null ? await TakeInTurnAsync(cancellationToken).ConfigureAwait(false) : null;
            }

            taken.Ticket = ticket;
            return taken;
        }
        catch when (ticket is not null)
        {
            await ticket.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Null = another has it.</summary>
    public async ValueTask<KvLock?> TakeAsync(CancellationToken cancellationToken)
    {
        try
        {
            Attempt sent;
            ConditionalReceipt? receipt;
            do
            {
                // If the client has moved meanwhile, either site may have responded. Only the present one counts.
                sent = BeginAttempt();
                receipt = await PutAsync(cancellationToken).ConfigureAwait(false);
            }
            while (sent.SiteLeft.IsCancellationRequested);

            if (receipt is { Applied: true })
            {
                // After a slow write little of the time may be left: a renewal counts it from now.
                return _clock.GetElapsedTime(sent.At) > _timeToLive / 2
                    ? await TakeOwnAsync(receipt.Revision, sent.SiteLeft, cancellationToken).ConfigureAwait(false)
                    : NewLock(receipt.Revision, sent);
            }

            ValueWithRevision? held = receipt is { CurrentDropped: false }
                ? receipt.Current
                : await _client.GetWithRevisionAsync(_key, options: null, cancellationToken).ConfigureAwait(false);
            return held is { } value && value.Value.AsSpan().SequenceEqual(_value)
                ? await TakeOwnAsync(value.Revision, sent.SiteLeft, cancellationToken).ConfigureAwait(false)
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

    /// <summary>Null = nobody knows what became of it.</summary>
    private async ValueTask<ConditionalReceipt?> PutAsync(CancellationToken cancellationToken)
    {
        try
        {
            var lease = new PutOptions { TimeToLive = _timeToLive, IsLease = true };
            return await _client.PutIfAbsentAsync(_key, _value, lease, cancellationToken).ConfigureAwait(false);
        }
        catch (KvUndeterminedException) when (!cancellationToken.IsCancellationRequested)
        {
            return null;
        }
    }

    /// <summary>
    /// This call has it already, from a write whose answer was lost. How much of its time has passed nobody knows.
    /// </summary>
    public ValueTask<KvLock?> TakeOwnAsync(ulong token, CancellationToken cancellationToken) =>
        TakeOwnAsync(token, BeginAttempt().SiteLeft, cancellationToken);

    /// <summary>A token means nothing at another site than the one that has granted it.</summary>
    private async ValueTask<KvLock?> TakeOwnAsync(
        ulong token, CancellationToken siteLeft, CancellationToken cancellationToken)
    {
        var sent = new Attempt(_clock.GetTimestamp(), siteLeft);
        ConditionalReceipt renewed = await _client.TouchAsync(
            _key, KvExpectation.Revision(token), _timeToLive, cancellationToken).ConfigureAwait(false);
        return renewed.Applied ? NewLock(token, sent) : null;
    }

    private Attempt BeginAttempt() =>
        new(_clock.GetTimestamp(), KvClient.Inside(_client)?.Sites?.Left ?? CancellationToken.None);

    private KvLock NewLock(ulong token, Attempt sent) =>
        new(_client, _clock, _name, token, _timeToLive, sent.At, _isTicket, _value, sent.SiteLeft);

    /// <summary>A release wakes all waiters without a ticket. Only one of this client needs to write.</summary>
    private async ValueTask<KvLock?> TakeInTurnAsync(CancellationToken cancellationToken)
    {
        using KeyTurns.Turn? turn = !_isFair && KvClient.Inside(_client) is { } inner
            ? await inner.Turns.TakeAsync(KeyPrefix.StoredKey(_client, _key), long.MaxValue, cancellationToken)
                .ConfigureAwait(false)
            : null;
        bool isTaken = turn is { HasWaited: true }
            && await _client.ExistsAsync(_key, cancellationToken).ConfigureAwait(false);
        return isTaken ? null : await TakeAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>The time and the site from before a write was sent. A lock counts from both.</summary>
    private readonly record struct Attempt(long At, CancellationToken SiteLeft);
}
