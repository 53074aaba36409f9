using Kv.Protocol.Raft.V1;

namespace Kv.Server.Peer;

/// <summary>
/// Makes one envelope of several that wait for the same stream. Each message on the wire costs both stores a system
/// call and a hand-over between threads, whatever is in it.
/// </summary>
internal struct EnvelopeJoin(StoreEnvelope first)
{
    private bool _isOwn;

    public StoreEnvelope Envelope { get; private set; } = first;

    /// <summary>
    /// Takes in what <paramref name="next"/> holds, if the receiver then does the same in the same order. It looks at
    /// marks and heartbeat first, then at raft messages, rows of appends and the rest. The given envelopes stay.
    /// </summary>
    public bool TryAdd(StoreEnvelope next)
    {
        bool hasMessagesAlone = Envelope.Notices.Count == 0 && Envelope.SnapshotChunks.Count == 0
            && Envelope.SnapshotAnswers.Count == 0 && Envelope.Report is null && Envelope.Orders is null;
        bool beginsWithMessages = next.Heartbeat is null && next.Held is null && next.Checked is null;
        bool overtakesRows = Envelope.Appends.Count > 0 && next.Messages.Count > 0;
        if (!hasMessagesAlone || !beginsWithMessages || overtakesRows || Envelope.Life != next.Life)
        {
            return false;
        }

        if (!_isOwn)
        {
            var joined = new StoreEnvelope();
            joined.MergeFrom(Envelope);
            (Envelope, _isOwn) = (joined, true);
        }

        // The later frame counts: everything in either envelope is true when it is sent.
        Envelope.MergeFrom(next);
        return true;
    }
}
