// Owns which transactions of others this client is ending, and how many of its own. Invariant: one is ended once at a
// time for each key where it was met, or everybody who waits there would ask and settle again at each retry.
using Google.Protobuf;
using Kv.Protocol.V1;

namespace Kv.Client.Core;

/// <summary>Ends transactions whose owners let others wait for too long.</summary>
internal sealed class AbandonedTransactions(ClientPump pump)
{
    private readonly HashSet<(ByteString Session, ulong Sequence, ByteString Key)> _ending = [];

    // Written by the pump, read by any thread.
    private int _settling;

    /// <summary>
    /// Transactions that have ended for their callers, while their keys are still held. Safe from any thread.
    /// </summary>
    public int SettlingCount => Volatile.Read(ref _settling);

    /// <summary>An operation begins, or ends.</summary>
    public void NoteSettling(ClientOperation operation, int change)
    {
        if (operation is SettleOperation or AskOperation { IsCommitted: true })
        {
            Interlocked.Add(ref _settling, change);
        }
    }

    /// <summary>Somebody met a hold.</summary>
    public void OnHeld(KeyHeld held)
    {
        if (held.IsLate && held.Transaction is not null)
        {
            // The span where it was met may be known to nobody else.
            var met = new KeySpan { StartKey = held.Key, EndKey = ByteString.CopyFrom([.. held.Key.Span, 0]) };
            End(held, [met]);
        }
    }

    /// <summary>Asks what became of it, and settles these spans and those that the verdict names.</summary>
    public void End(KeyHeld held, IReadOnlyList<KeySpan> spans)
    {
        (ByteString, ulong, ByteString) name = (held.Transaction.Session, held.Transaction.Sequence, held.Key);
        if (_ending.Add(name))
        {
            pump.Start(new AskOperation(held, spans, ended: () => _ending.Remove(name)));
        }
    }
}
