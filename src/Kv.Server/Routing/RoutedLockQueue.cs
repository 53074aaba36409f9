// Owns the place of one request in the queue of a fair lock. The store renews the ticket while the request waits, and
// deletes it when the request ends. But a caller that waits in several requests passes its ticket from one to the next.
using System.Text;
using System.Text.RegularExpressions;
using Google.Protobuf;
using Kv.Client.Core;
using Kv.Protocol.V1;

namespace Kv.Server.Routing;

internal sealed partial class RoutedLockQueue(RoutedCall call, ByteString name, ByteString value) : IDisposable
{
    /// <summary>For so long a ticket holds up the queue when this store crashes.</summary>
    private const int TicketTtlMs = 6_000;

    private static readonly TimeSpan RenewInterval = TimeSpan.FromMilliseconds(TicketTtlMs / 3);

    private ByteString? _ticket;
    private long _renewedAt;
    private bool _mayDelete;

    /// <summary>The number of the ticket that was found last; 0 = none.</summary>
    private ulong _found;

    /// <summary>For the caller's next request; null = it has none.</summary>
    public string? Ticket
    {
        get => _ticket is null
            ? null
            : Encoding.ASCII.GetString(_ticket.Span[(name.Length + LockProtocol.QueueStart.Length)..]);
        init => _ticket = value is null ? null
            : TicketForm().IsMatch(value) ? AfterName(LockProtocol.QueueStart + value)
            : throw GatewayException.Invalid("the ticket is not as a store has returned it");
    }

    /// <summary>Whether the ticket outlives the request, because the caller knows it and still waits.</summary>
    public bool KeepsTicket { get; set; }

    /// <summary>Whether the keys of the lock's tickets would be within the limit.</summary>
    public static bool Fits(ByteString name, Protocol.Limits limits) =>
        name.Length + LockProtocol.TicketAfter(last: 1, TimeProvider.System, lot: 0).Length <= limits.KeyBytesMax;

    /// <summary>Takes over the ticket of the caller's last request, if it has one.</summary>
    public async Task ResumeAsync()
    {
        if (_ticket is not null)
        {
            await RenewAsync();
        }
    }

    /// <summary>The last ticket before its own, or of all; null = there is none.</summary>
    public async Task<ByteString?> FindBeforeAsync()
    {
        RoutedPage page = await call.ScanAsync(new ScanRequest
        {
            StartKey = AfterName(LockProtocol.SearchStart(_found)),
            EndKey = _ticket ?? AfterName(LockProtocol.QueueEnd),
            Reverse = true,
            KeysOnly = true,
            Limit = 1,
        });
        ByteString? before = page.ToMessage().Rows.FirstOrDefault()?.Key;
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

        _ticket = AfterName(LockProtocol.TicketAfter(_found, call.Clock, LockProtocol.DrawMark()));
        _found = 0;
        await PutAsync();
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

            call.RestartTimeout();
            await RenewAsync();
        }
    }

    /// <summary>The response does not wait for the delete, which takes long in an outage.</summary>
    public void Dispose()
    {
        if (_ticket is not null && _mayDelete && !KeepsTicket)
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

    [GeneratedRegex(@"^[0-9a-f]{16}-[0-9a-f]{8}\z")]
    private static partial Regex TicketForm();

    /// <summary>A ticket excludes nobody, so one that has expired gets its place back.</summary>
    private async Task RenewAsync()
    {
        await AdmitAsync();
        if (!await OfTicketAsync(RoutedLock.RenewAsync(call, _ticket!, new Expectation { Value = value }, TicketTtlMs)))
        {
            await PutAsync();
        }
    }

    private async Task PutAsync()
    {
        await AdmitAsync();
        await OfTicketAsync(call.WriteAsync([NewPut()], mayRepeat: true).AsTask());
    }

    /// <summary>The store deletes the ticket with its own rights, so the caller needs the right (Access law).</summary>
    private async Task AdmitAsync()
    {
        if (!_mayDelete)
        {
            await call.AdmitAsync(new Request { Write = new WriteCommand { Mutations = { NewPut() } } });
        }

        (_mayDelete, _renewedAt) = (true, call.Clock.GetTimestamp());
    }

    private Mutation NewPut() =>
        new() { Kind = MutationKind.PutLease, Key = _ticket, Value = value, TtlMs = TicketTtlMs };

    private ByteString AfterName(string suffix) =>
        ByteString.CopyFrom([.. name.Span, .. Encoding.ASCII.GetBytes(suffix)]);
}
