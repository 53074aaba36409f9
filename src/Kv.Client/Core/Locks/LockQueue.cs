// Owns the waiting for one lock. A fair waiter holds a ticket, which is a lock of its own, and watches only the ticket
// before it. Exclusion never depends on tickets: a caller that ignores them only overtakes.
using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;

namespace Kv.Client.Core;

internal sealed class LockQueue(IKvClient client, string name, KvLockOptions options)
{
    private const int LotDigits = 8;

    /// <summary>
    /// When the ticket before its own is gone, a waiter looks back so many numbers from there: the engine has to step
    /// over each deleted ticket. Behind a wider gap it competes with the head of the queue.
    /// </summary>
    private const ulong LookBackMax = 64;

    /// <summary>Between two reads, where there is no watch.</summary>
    private static readonly TimeSpan PollMin = TimeSpan.FromMilliseconds(5);

    private static readonly TimeSpan PollMax = TimeSpan.FromMilliseconds(100);

    /// <summary>A watch waits through an outage, which the caller is to hear of: so a read follows now and then.
    /// </summary>
    private static readonly TimeSpan WatchTime = TimeSpan.FromSeconds(1);

    private readonly string _prefix = name + "#waiting/";
    private bool _polls;
    private bool _hasNoTickets;

    /// <summary>The number of the ticket that was found last; 0 = none.</summary>
    private ulong _found;

    /// <summary>Real time, so that a waiter sees a release while a test's clock stands still.</summary>
    private TimeProvider Clock => options.Clock ?? TimeProvider.System;

    /// <summary>The last ticket before this one, or of all; null = there is none.</summary>
    public async ValueTask<byte[]?> FindBeforeAsync(KvLock? ticket, CancellationToken cancellationToken)
    {
        string start = ticket is null || _found < LookBackMax ? _prefix : $"{_prefix}{_found - LookBackMax:x16}";
        var last = new ScanOptions { Start = start, End = ticket?.Name ?? _prefix + "g", Reverse = true, Limit = 1 };
        try
        {
            byte[]? key = await client.ScanAsync(last, cancellationToken).Select(static row => row.Key.ToArray())
                .FirstOrDefaultAsync(cancellationToken).ConfigureAwait(false);
            ReadOnlySpan<byte> digits = key.AsSpan(key is null ? 0 : Encoding.UTF8.GetByteCount(_prefix));
            _found = Utf8Parser.TryParse(digits, out ulong number, out _, 'x') ? number : 0;
            return key;
        }
        catch (Exception e) when (
            e is KvInvalidRequestException or KvAccessDeniedException
                or NotSupportedException or NotImplementedException)
        {
            // The name or the grant leaves no room for tickets, or the client is a test double that cannot scan.
            _hasNoTickets = true;
            return null;
        }
    }

    /// <summary>
    /// Takes a ticket behind the last one found. Callers that arrive together draw lots, as their numbers are equal.
    /// </summary>
    public async ValueTask<KvLock?> JoinAsync(CancellationToken cancellationToken)
    {
        if (_hasNoTickets)
        {
            return null;
        }

        // Any number would do for a new queue. This one lies above the deleted tickets of earlier queues.
        (ulong number, _found) = (_found > 0 ? _found + 1 : (ulong)Clock.GetUtcNow().Ticks, 0);
        string ticket = $"{_prefix}{number:x16}-{RandomNumberGenerator.GetHexString(LotDigits, lowercase: true)}";
        try
        {
            return await new LockAttempt(client, ticket, options).TakeAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (KvException e) when (e is KvInvalidRequestException or KvAccessDeniedException)
        {
            // The name or the grant leaves no room for tickets.
            return null;
        }
    }

    public async ValueTask WaitUntilAbsentAsync(byte[] key, CancellationToken cancellationToken)
    {
        TimeSpan wait = PollMin;
        do
        {
            if (_polls)
            {
                await Task.Delay(wait, Clock, cancellationToken).ConfigureAwait(false);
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
            return await client.WatchAsync(KvRange.Key(key), options: null, ending.Token)
                .AnyAsync(static batch => batch is [.., { Kind: not KvChangeKind.Put }], ending.Token)
                .ConfigureAwait(false);
        }
        catch (Exception e) when (e is OperationCanceledException or KvException or NotSupportedException)
        {
            cancellationToken.ThrowIfCancellationRequested();
            _polls = e is not OperationCanceledException;
            return false;
        }
    }
}
