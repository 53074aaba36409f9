using Kv.Base;
using Kv.Protocol;
using Kv.Protocol.Raft.V1;
using Kv.Raft;

namespace Kv.Store.Peers;

/// <summary>
/// Cutting the raft log (Cut law). Never beyond what the engine holds durably here, nor under a snapshot that is made
/// or travels; and as long as there is room, not under one that its receiver does not take, nor beyond what every peer
/// of the region holds durably in its log, which the leader tells. Whoever is left behind gets a snapshot.
/// So does a peer on a silent store, once the log that it has missed is much larger than the region.
/// </summary>
internal sealed class LogCuts(LoopParts loop)
{
    /// <summary>
    /// Entries between two cuts of an active region: a cut is a record in the log and should pay for itself. When the
    /// log has grown beyond its target any cut does, because few large entries can pin a segment.
    /// </summary>
    private const ulong CutEntriesMin = 64;

    private const int CutNoticeMs = 1_000;

    /// <summary>A log is given up for a snapshot when it is so many times the size of its region.</summary>
    private const int SnapshotGain = 4;

    /// <summary>A shorter log costs less than making and installing any snapshot.</summary>
    private const long ReplacedBytesMin = 8 << 20;

    private Instant _cutNoticesAt;

    /// <summary>Above this, the log is not kept for peers on silent stores.</summary>
    private long KeptBytes => Math.Min(loop.Options.LogBytesKept, loop.Options.LogBytesMax / 2);

    /// <summary>Above this it is not kept for slow ones either: writes would soon have to be refused.</summary>
    private long CrowdedBytes => KeptBytes + ((loop.Options.LogBytesMax - KeptBytes) / 2);

    /// <summary>
    /// The log is purged towards this. Well below what is kept for others: purging frees whole segments, and a log that
    /// came to rest above that would never be kept for anybody.
    /// </summary>
    public long PurgedBytes => Math.Min(loop.Options.LogBytesTarget, KeptBytes - (KeptBytes / 4));

    public bool TakeDurable(List<List<DurableApplied>> mail)
    {
        foreach (List<DurableApplied> marks in mail)
        {
            foreach (DurableApplied mark in marks)
            {
                if (loop.Peers.Find(mark.Region.Id) is { } peer)
                {
                    peer.Cut.NoteDurable(mark.Index);
                    MaybeCut(peer);
                }
            }
        }

        return mail.Count > 0;
    }

    public void Tick()
    {
        bool hasExcess = loop.Context.Log.SizeBytes > PurgedBytes || loop.Context.Log.IsFragmented;
        if (hasExcess || Buggify.At("store.purge.eager"))
        {
            loop.Log.Purge(PurgedBytes);
        }

        if (loop.Now.MsSince(_cutNoticesAt) < CutNoticeMs)
        {
            return;
        }

        _cutNoticesAt = loop.Now;
        foreach (StorePeer peer in loop.Peers.Awake)
        {
            if (peer.Core.IsLeader && (!loop.Ticks.AreMany || IsWorthACut(peer, peer.Core.Persisted, peer.Cut.Told)))
            {
                TellHeld(peer);
            }
        }

        if (loop.Context.Log.SizeBytes > KeptBytes)
        {
            foreach (StorePeer peer in loop.Peers.All)
            {
                MaybeCut(peer);
            }
        }

        if (loop.Context.Log.SizeBytes >= ReplacedBytesMin && loop.Context.Room.Picture.Silent.Count > 0)
        {
            foreach (StorePeer peer in loop.Peers.Awake)
            {
                MaybePreferSnapshot(peer);
            }
        }
    }

    /// <summary>
    /// Only for a silent store: one that answers might fall behind again while each snapshot travels. The region is
    /// measured, since its estimate counts overwritten values, and again only when its log has doubled.
    /// </summary>
    private void MaybePreferSnapshot(StorePeer peer)
    {
        long logBytes = loop.Context.Log.Find(peer.Handle.Id.Value)?.Bytes ?? 0;
        RegionDescriptor region = peer.Handle.Descriptor;
        if (logBytes < Math.Max(ReplacedBytesMin, 2 * peer.Cut.ComparedBytes)
            || region.Peers.All(other => loop.Contacts.IsAlive(other.Store)))
        {
            return;
        }

        peer.Cut.ComparedBytes = logBytes;
        LogIndex applied = peer.Handle.Applied;
        loop.Surveys.IfSmaller(region, logBytes / SnapshotGain, () => loop.Post(_ =>
        {
            if (loop.Peers.Find(region.Id) == peer)
            {
                peer.Cut.NoteReplaceable(applied);
                MaybeCut(peer);
            }
        }));
    }

    private bool IsWorthACut(StorePeer peer, LogIndex cut, LogIndex before)
    {
        bool resting = peer.Sleep != SleepPhase.Awake || loop.Now.MsSince(peer.LastActive) >= CutNoticeMs;
        bool crowded = loop.Context.Log.SizeBytes > PurgedBytes || Buggify.At("store.cut.eager");
        return resting || crowded || cut >= before + CutEntriesMin;
    }

    private void TellHeld(StorePeer peer)
    {
        LogIndex held = peer.Core.Persisted;
        foreach (PeerProgress progress in peer.Core.Status().Progress)
        {
            if (progress.Peer != peer.Core.Id && IsWaitedFor(peer, progress))
            {
                held = LogIndex.Min(held, LogIndex.Greater(progress.Match, progress.PendingSnapshot));
            }
        }

        if (held <= peer.Cut.Told)
        {
            return;
        }

        peer.Cut.NoteTold(held);
        foreach (PeerDescriptor other in peer.Handle.Descriptor.Peers)
        {
            if (other.Store != loop.Context.Id)
            {
                loop.Outbox.Notify(peer, other, NoticeKind.Cut, held);
            }
        }

        MaybeCut(peer);
    }

    private bool IsWaitedFor(StorePeer peer, in PeerProgress progress)
    {
        long size = loop.Context.Log.SizeBytes;
        return size <= KeptBytes
            || (size <= CrowdedBytes
                && peer.Handle.Descriptor.PeerOf(progress.Peer) is { } descriptor
                && loop.Contacts.IsAlive(descriptor.Store));
    }

    /// <summary>
    /// Whether this store has room to keep the log for others. A region falls asleep only when all peers on live stores
    /// have everything: those it keeps its log for are on silent ones. No leader tells it when that has to end, and it
    /// could hold all segments that came after.
    /// </summary>
    private bool HasRoomForOthers(StorePeer peer) =>
        loop.Context.Log.SizeBytes <= (peer.Sleep == SleepPhase.Asleep ? KeptBytes : CrowdedBytes);

    public void OnNotice(StorePeer peer, PeerDescriptor leader, RegionNotice notice)
    {
        // Taken only from the leader that this peer follows, and only as far as this peer itself stands.
        if (peer.Core.Leader == leader.Id && peer.Core.Term.Value == notice.Term)
        {
            var held = LogIndex.Min(new LogIndex(notice.Index), peer.Core.Persisted);
            peer.Cut.NoteHeld(held);
            MaybeCut(peer);
        }
    }

    public void MaybeCut(StorePeer peer)
    {
        LogIndex unneeded = LogIndex.Greater(peer.Cut.Held, peer.Cut.Replaceable);
        LogIndex cut = HasRoomForOthers(peer) ? LogIndex.Min(peer.Cut.Durable, unneeded) : peer.Cut.Durable;
        if (loop.Snapshots!.PinnedIndex(peer.Handle.Id, loop.Context.Log.SizeBytes > CrowdedBytes) is { } pinned)
        {
            cut = LogIndex.Min(cut, pinned);
        }

        if (cut <= peer.Cut.Index)
        {
            return;
        }

        if (IsWorthACut(peer, cut, peer.Cut.Index)
            && loop.Context.Log.TryGetTerm(peer.Handle.Id.Value, cut.Value, out ulong term))
        {
            peer.Cut.NoteCut(cut);
            loop.Log.Batch.CutPrefix(peer.Handle.Id.Value, cut.Value, term);
        }
    }
}
