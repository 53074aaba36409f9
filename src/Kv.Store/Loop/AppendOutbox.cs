using System.Buffers;
using System.Runtime.InteropServices;
using Kv.Base;
using Kv.Protocol.Raft.V1;
using Kv.Raft;
using Kv.Store.Wire;

namespace Kv.Store.Loop;

/// <summary>The appends and append responses of one turn. Each store gets its own in their order.</summary>
/// <param name="context">Has the options.</param>
/// <param name="stores">Knows the stores that are lost, which get nothing.</param>
/// <param name="links">Sends the envelopes.</param>
/// <param name="traces">Adds the trace contexts of the entries.</param>
/// <param name="unsent">Is called with the rows that could not be sent to a store.</param>
internal sealed class AppendOutbox(
    StoreContext context, KnownStores stores, Links.LinkWatch links, EntryTraces traces,
    Action<StoreId, ReadOnlySpan<AppendRow>> unsent)
{
    private readonly Dictionary<StoreId, List<AppendRow>> _rows = [];
    private readonly List<StoreId> _targets = [];
    private readonly ArrayBufferWriter<byte> _scratch = new();

    public void Add(StoreId store, AppendRow row)
    {
        List<AppendRow> rows = CollectionsMarshal.GetValueRefOrAddDefault(_rows, store, out _) ??= [];
        if (rows.Count == 0)
        {
            _targets.Add(store);
        }

        rows.Add(row);
    }

    public void Flush(Instant now)
    {
        foreach (StoreId store in _targets)
        {
            List<AppendRow> rows = _rows[store];
            SendInParts(store, CollectionsMarshal.AsSpan(rows), now);
            rows.Clear();
        }

        _targets.Clear();
    }

    /// <summary>
    /// The first parts pass when all together are too much. A store that comes back is sent an append for each of its
    /// regions in one turn: rejected as a whole, they would be the same again after the next heartbeat.
    /// </summary>
    private void SendInParts(StoreId store, ReadOnlySpan<AppendRow> rows, Instant now)
    {
        while (!rows.IsEmpty)
        {
            int count = 0;
            long bytes = 0;
            do
            {
                IReadOnlyList<Entry> entries = rows[count++].Message.Entries;
                for (int i = 0; i < entries.Count; i++)
                {
                    bytes += entries[i].Data.Length;
                }
            }
            while (count < rows.Length && bytes < context.Options.AppendEnvelopeBytesTarget);

            if (stores.IsLost(store) || !links.TrySend(store, Envelope(rows[..count]), now))
            {
                unsent(store, rows[..count]);
            }

            rows = rows[count..];
        }
    }

    private StoreEnvelope Envelope(ReadOnlySpan<AppendRow> rows)
    {
        var envelope = new StoreEnvelope { Appends = { AppendRow.Encode(rows, _scratch) } };
        traces.AddTo(envelope, rows);
        return envelope;
    }
}
