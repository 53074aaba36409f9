// Owns which transactions of others this client is ending, and how many of its own. Invariant: one is ended once at a
// time for each key where it was met, or everybody who waits there would ask and settle again at each retry.
using System.Collections.Concurrent;
using Google.Protobuf;
using Kv.Protocol.V1;

namespace Kv.Client.Core;

/// <summary>Ends transactions whose owners let others wait for too long.</summary>
internal sealed class AbandonedTransactions(ClientPump pump)
{
    private readonly ConcurrentDictionary<(ByteString, ulong, ByteString), AskOperation> _ending = [];

    // Written by the pump, read by any thread.
    private int _settling;

    /// <summary>
    /// Transactions that have ended for their callers, while their keys are still held. Safe from any thread.
    /// </summary>
    public int SettlingCount => Volatile.Read(ref _settling);

    /// <summary>An operation begins, or ends.</summary>
    public void NoteSettling(ClientOperation operation, int change)
    {
        if (operation is SettleOperation or AskOperation { Wanted: not null })
        {
            Interlocked.Add(ref _settling, change);
        }
    }

    /// <summary>Somebody met a hold. If it is late, this asks what became of it, and settles it.</summary>
    public void OnHeld(KeyHeld held)
    {
        if (held is { IsLate: true, Transaction: not null } && !_ending.ContainsKey(NameOf(held)))
        {
            // The span where it was met may be known to nobody else.
            var met = new KeySpan { StartKey = held.Key, EndKey = ByteString.CopyFrom([.. held.Key.Span, 0]) };
            var ask = new AskOperation(held, [met], ended: () => _ending.TryRemove(NameOf(held), out _));
            pump.Start(_ending[NameOf(held)] = ask);
        }
    }

    /// <summary>A clause for the error of a held key; null = nothing is known. Safe from any thread.</summary>
    public string? DescribeWait(KeyHeld held) =>
        held.Transaction is not null && _ending.GetValueOrDefault(NameOf(held))?.Awaited?.Region is { } region
            ? $", and its outcome waits for {region}"
            : null;

    private static (ByteString, ulong, ByteString) NameOf(KeyHeld held) =>
        (held.Transaction.Session, held.Transaction.Sequence, held.Key);
}
