// Owns the waiting for one lock. A fair waiter holds a ticket, which is a lock of its own, and watches only the ticket
// before it. Exclusion never depends on tickets: a caller that ignores them only overtakes.
using System.Text;

namespace Kv.Client.Core;

/// <param name="client">Any implementation.</param>
/// <param name="name">The lock's key.</param>
/// <param name="options">Also those of the tickets.</param>
/// <param name="onResponse">Called while the caller waits and the cluster responds.</param>
internal sealed class LockQueue(IKvClient client, string name, KvLockOptions options, Action? onResponse)
{
    /// <summary>After so many lost tickets, the caller waits without one.</summary>
    private const int JoinAttemptsMax = 10;

    /// <summary>Between two reads, if the watch was rejected.</summary>
    private static readonly TimeSpan PollMin = TimeSpan.FromMilliseconds(5);

    private static readonly TimeSpan PollMax = TimeSpan.FromMilliseconds(100);

    /// <summary>A watch waits through an outage, which the caller is to hear of: so a read follows now and then.
    /// </summary>
    private static readonly TimeSpan WatchTime = TimeSpan.FromSeconds(1);

    private bool _polls;
    private bool _hasNoTickets;

    /// <summary>The number of the ticket that was found last; 0 = none.</summary>
    private ulong _found;

    /// <summary>Real time, so that a waiter sees a release while a test's clock stands still.</summary>
    private TimeProvider Clock => options.Clock ?? TimeProvider.System;

    /// <summary>The last ticket before this one, or of all; null = there is none.</summary>
    public async ValueTask<byte[]?> FindBeforeAsync(KvLock? ticket, CancellationToken cancellationToken)
    {
        var last = new ScanOptions
        {
            Start = name + LockProtocol.SearchStart(ticket is null ? 0 : _found),
            End = ticket?.Name ?? name + LockProtocol.QueueEnd,
            Reverse = true,
            Limit = 1,
        };
        try
        {
            byte[]? key = await client.ScanAsync(last, cancellationToken)
                .FindAsync(static row => row.Key.ToArray(), cancellationToken).ConfigureAwait(false);
            _found = LockProtocol.NumberOf(key, Encoding.UTF8.GetByteCount(name));
            return key;
        }
        catch (KvException e) when (e is KvInvalidRequestException or KvAccessDeniedException)
        {
            // The name or the grant leaves no room for tickets.
            _hasNoTickets = true;
            return null;
        }
    }

    /// <summary>
    /// Takes a ticket behind the last one found. Callers that arrive together draw lots, as their numbers are equal.
    /// </summary>
    public async ValueTask<KvLock?> JoinAsync(CancellationToken cancellationToken)
    {
        // A ticket can get lost on its way, or expire before its response arrives.
        for (int attempt = 0; attempt < JoinAttemptsMax && !_hasNoTickets; attempt++)
        {
            if (await TryJoinAsync(cancellationToken).ConfigureAwait(false) is { } ticket)
            {
                return ticket;
            }

            await FindBeforeAsync(ticket: null, cancellationToken).ConfigureAwait(false);
        }

        return null;
    }

    private async ValueTask<KvLock?> TryJoinAsync(CancellationToken cancellationToken)
    {
        string ticket = name + LockProtocol.TicketAfter(_found, Clock, options.Random());
        _found = 0;
        try
        {
            var attempt = new LockAttempt(client, ticket, options with { IsTicket = true });
            return await attempt.TakeAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (KvException e) when (e is KvInvalidRequestException or KvAccessDeniedException)
        {
            // The name or the grant leaves no room for tickets.
            _hasNoTickets = true;
            return null;
        }
    }

    public async ValueTask WaitUntilAbsentAsync(byte[] key, CancellationToken cancellationToken)
    {
        TimeSpan wait = PollMin;
        do
        {
            onResponse?.Invoke();
            if (_polls)
            {
                await Pause.ForAsync(wait, Clock, cancellationToken).ConfigureAwait(false);
                cancellationToken.ThrowIfCancellationRequested();
                wait = wait * 2 < PollMax ? wait * 2 : PollMax;
            }
            else if (await SeesDeleteAsync(key, cancellationToken).ConfigureAwait(false))
            {
                return;
            }
        }
        while (await client.ExistsAsync(key, cancellationToken).ConfigureAwait(false));
    }

    private async ValueTask<bool> SeesDeleteAsync(byte[] key, CancellationToken cancellationToken)
    {
        using var late = new CancellationTokenSource(WatchTime, Clock);
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancellationToken);
        try
        {
            _polls = await client.WatchAsync(KvRange.Key(key), options: null, ending.Token)
                .FindAsync(static one => one is [.., { Kind: not KvChangeKind.Put }] ? one : null, ending.Token)
                .ConfigureAwait(false) is null;
            return !_polls;
        }
        catch (Exception e) when (e is KvException or OperationCanceledException)
        {
            // A store limits its watches. The read that follows reports any other failure.
            cancellationToken.ThrowIfCancellationRequested();
            _polls = e is not OperationCanceledException;
            return false;
        }
    }
}
