// Owns the place of one request in the queue of a fair lock. The store renews the ticket while the request waits, and
// deletes it when the request ends.
using System.Text;
using Google.Protobuf;
using Kv.Client.Core;
using Kv.Protocol.V1;

namespace Kv.Server.Routing;

internal sealed class RoutedLockQueue(RoutedCall call, ByteString name, ByteString value) : IDisposable
{
    /// <summary>For so long a ticket holds up the queue when this store crashes.</summary>
    private const int TicketTtlMs = 6_000;

    private static readonly TimeSpan RenewInterval = TimeSpan.FromMilliseconds(TicketTtlMs / 3);

    private ByteString? _ticket;
    private ulong _ticketRevision;
    private long _renewedAt;

    /// <summary>The number of the ticket that was found last; 0 = none.</summary>
    private ulong _found;

    /// <summary>The last ticket before its own, or of all; null = there is none.</summary>
    public async Task<ByteString?> FindBeforeAsync()
    {
        ScanResponse page = await call.ScanAsync(new ScanRequest
        {
            StartKey = AfterName(LockProtocol.SearchStart(_found)),
            EndKey = _ticket ?? AfterName(LockProtocol.QueueEnd),
            Reverse = true,
            KeysOnly = true,
            Limit = 1,
        });
        ByteString? before = page.Rows.FirstOrDefault()?.Key;
        _found = before is null ? 0 : LockProtocol.NumberOf(before.Span, name.Length);
        return before;
    }

    /// <summary>Takes a ticket behind the last one found. False = it has one already.</summary>
    public async Task<bool> TryJoinAsync()
    {
        if (_ticket is not null)
        {
            return false;
        }

        ByteString ticket = AfterName(LockProtocol.TicketAfter(_found, call.Clock, LockProtocol.DrawMark()));
        var put = new Mutation { Kind = MutationKind.PutLease, Key = ticket, Value = value, TtlMs = TicketTtlMs };

        // The store deletes the ticket with its own rights, so the caller needs the right for it (Access law).
        await call.AdmitAsync(new Request { Write = new WriteCommand { Mutations = { put } } });
        _ticket = ticket;
        _found = 0;
        _renewedAt = call.Clock.GetTimestamp();
        _ticketRevision = (await OfTicketAsync(call.WriteAsync([put], mayRepeat: true).AsTask())).Write.Revision;
        return true;
    }

    public async Task RenewDuringAsync(Task wait)
    {
        while (!wait.IsCompleted)
        {
            TimeSpan left = RenewInterval - call.Clock.GetElapsedTime(_renewedAt);
            if (left > TimeSpan.Zero)
            {
                await wait.WaitAsync(left, call.Clock).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                continue;
            }

            _renewedAt = call.Clock.GetTimestamp();
            call.RestartTimeout();
            await OfTicketAsync(RoutedLock.RenewAsync(call, _ticket!, _ticketRevision, TicketTtlMs));
        }
    }

    /// <summary>The response does not wait for the delete, which takes long in an outage.</summary>
    public void Dispose()
    {
        if (_ticket is not null)
        {
            var own = new Expectation { Value = value };
            _ = call.CleanUpAsync(new Mutation { Kind = MutationKind.CompareAndDelete, Key = _ticket, Expected = own });
        }
    }

    /// <summary>A ticket that is in doubt leaves no doubt about the lock.</summary>
    private static async Task<T> OfTicketAsync<T>(Task<T> write)
    {
        try
        {
            return await write;
        }
        catch (Kv.Client.KvUndeterminedException cause)
        {
            throw new GatewayException(Failure.Unavailable, $"the request cannot wait in the queue: {cause.Message}");
        }
    }

    private ByteString AfterName(string suffix) =>
        ByteString.CopyFrom([.. name.Span, .. Encoding.ASCII.GetBytes(suffix)]);
}
