// Owns the sequence numbers of one session. Invariant: LowestUnacknowledged never passes a sequence that some call
// still holds.
using Google.Protobuf;
using Kv.Protocol.Commands;

namespace Kv.Client.Core;

internal sealed class SessionNumbers
{
    private readonly Queue<WriteTicket> _open = new();

    public SessionNumbers(SessionId session)
    {
        byte[] bytes = new byte[SessionId.Bytes];
        session.Write(bytes);
        Id = ByteString.CopyFrom(bytes);
    }

    public ByteString Id { get; }

    public ulong Last { get; private set; }

    /// <summary>No retry of a lower sequence will ever come.</summary>
    public ulong LowestUnacknowledged
    {
        get
        {
            while (_open.TryPeek(out WriteTicket? ticket) && ticket.HolderCount == 0)
            {
                _open.Dequeue();
            }

            return _open.Count > 0 ? _open.Peek().Sequence : Last + 1;
        }
    }

    public void Skip(uint count) => Last += count;

    public WriteTicket Issue()
    {
        var ticket = new WriteTicket(this, ++Last);
        _open.Enqueue(ticket);
        return ticket;
    }
}
