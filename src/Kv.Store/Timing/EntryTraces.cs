// Owns the trace contexts of entries that this store has proposed, until all followers have them. They travel beside
// the appends and never enter the log. Used inside the raft loop.
using Kv.Base;
using Kv.Protocol.Raft.V1;
using Kv.Raft;
using Kv.Store.Wire;

namespace Kv.Store.Timing;

internal sealed class EntryTraces
{
    /// <summary>Beyond this the oldest is dropped, and its trace lacks the followers that are still missing.</summary>
    private const int TracedMax = 64;

    private const int KeepMs = 5_000;

    private readonly List<(RegionId Region, ProposalBatch Entry)> _traced = [];

    /// <summary>On a follower: reports the entry once its log holds it durably.</summary>
    public static void Follow(EntryTrace trace, StorePeer peer, LogHandOver log, Action report)
    {
        var index = new LogIndex(trace.Index);
        if (peer.Core.Persisted < index && peer.Core.LastIndex >= index
            && peer.Core.TryTermAt(index, out Term term) && term.Value == trace.Term)
        {
            log.AfterWrite(report);
        }
    }

    public void OnProposed(StorePeer peer, ProposalBatch entry)
    {
        bool isTraced = false;
        foreach (PendingWrite write in entry.Writes)
        {
            write.Entry = entry;
            isTraced |= write.TraceParent is not null;
        }

        if (isTraced && peer.Handle.Descriptor.Peers.Count > 1)
        {
            _traced.Add((peer.Handle.Id, entry));
            _traced.RemoveRange(0, Math.Max(0, _traced.Count - TracedMax));
        }
    }

    public void AddTo(StoreEnvelope envelope, ReadOnlySpan<AppendRow> rows)
    {
        foreach ((RegionId region, ProposalBatch entry) in _traced)
        {
            foreach (AppendRow row in rows)
            {
                if (row.Region == region && row.Message.Entries is [.., var last]
                    && row.Message.LogIndex < entry.Index && entry.Index <= last.Index)
                {
                    AddTo(envelope, region, entry);
                }
            }
        }
    }

    public void OnMessage(StorePeer peer, in Message message, Instant now)
    {
        if (message is not { Kind: MessageKind.AppendResponse, Reject: false })
        {
            return;
        }

        for (int i = _traced.Count - 1; i >= 0; i--)
        {
            (RegionId region, ProposalBatch entry) = _traced[i];
            if (region == peer.Handle.Id && entry.Term == message.Term && entry.Index <= message.LogIndex
                && Acknowledge(entry, peer.StoreOf(message.From), now) >= peer.Handle.Descriptor.Peers.Count - 1)
            {
                _traced.RemoveAt(i);
            }
        }
    }

    public void Tick(Instant now)
    {
        while (_traced is [var oldest, ..] && now.MsSince(oldest.Entry.Proposed) >= KeepMs)
        {
            _traced.RemoveAt(0);
        }
    }

    private static int Acknowledge(ProposalBatch entry, StoreId store, Instant now)
    {
        if (!entry.Acknowledged.Any(known => known.Store == store))
        {
            entry.Acknowledged = [.. entry.Acknowledged, (store, now)];
        }

        return entry.Acknowledged.Count;
    }

    private static void AddTo(StoreEnvelope envelope, RegionId region, ProposalBatch entry) => envelope.Traces.Add(
        entry.Writes.Where(static write => write.TraceParent is not null).Select(write => new EntryTrace
        {
            RegionId = region.Value,
            Index = entry.Index.Value,
            Term = entry.Term.Value,
            Traceparent = write.TraceParent,
        }));
}
