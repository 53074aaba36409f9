using Kv.Base;
using Kv.Protocol.Raft.V1;
using Kv.Store.Wire;

namespace Kv.Simulation;

internal static class EnvelopeMessages
{
    /// <summary>The raft messages of an intact envelope, with those that travel as rows.</summary>
    public static IReadOnlyList<RaftMessage> AllMessages(this StoreEnvelope envelope)
    {
        if (envelope.Appends.Count == 0)
        {
            return envelope.Messages;
        }

        List<AppendRow> rows = [];
        for (int i = 0; i < envelope.Appends.Count; i++)
        {
            Invariant.Require(AppendRow.TryDecode(envelope.Appends[i], rows));
        }

        List<RaftMessage> messages = rows.ConvertAll(static row => row.ToWire());
        messages.InsertRange(0, envelope.Messages);
        return messages;
    }
}
