using System.Runtime.InteropServices;
using Kv.Base;
using Kv.Protocol;
using Kv.Protocol.Raft.V1;

namespace Kv.Store.Peers;

/// <summary>
/// Sleep and waking (Sleep law). The leader asks every follower on a live store; each goes to sleep only if it stands
/// at the same term and index and knows the commit. When all have, the leader sleeps too: no ticks, no heartbeats, no
/// lease. Any message wakes.
/// </summary>
internal sealed class RegionSleep(LoopParts loop)
{
    private const long FallingMsMax = 500;

    private readonly List<PeerId> _livePeers = [];

    public void Wake(StorePeer peer)
    {
        if (peer.Sleep == SleepPhase.Awake || peer.IsBuried)
        {
            return;
        }

        peer.Rest.Wake();
        peer.NoteActive(loop.Now);
        peer.Core.Wake(loop.Now);
        loop.Peers.KeepAwake(peer);
        loop.Peers.Touch(peer);
        ReportSleep(peer);
    }

    private void LetSleep(StorePeer peer)
    {
        peer.Handle.Gate = null;
        peer.Rest.Sleep();
        peer.Core.Sleep();
        loop.Apply.Post(new UnloadOutcomes(peer.Applier));
        loop.Peers.StopTicking(peer);
        ReportSleep(peer);
        if (peer.Handle.Load.RequestsPerSecond > 0)
        {
            loop.Reports.NoteCooling(peer);
        }

        // Few entries are not worth a cut while it is active, and nothing comes in its sleep that would cut them.
        loop.Cuts.MaybeCut(peer);
    }

    /// <summary>Placement hears from leaders which regions sleep.</summary>
    private void ReportSleep(StorePeer peer)
    {
        if (peer.Core.IsLeader)
        {
            loop.Reports.Soon(peer);
        }
    }

    public void Tick(StorePeer peer)
    {
        if (peer.Sleep == SleepPhase.Falling)
        {
            if (loop.Now.MsSince(peer.Rest.AskedAt) >= FallingMsMax)
            {
                Wake(peer);
            }
        }
        else if (peer.Core.IsLeader
            && (loop.Now.MsSince(peer.LastActive) >= loop.Options.SleepAfterMs || Buggify.At("store.sleep.early")))
        {
            MaybeAskToSleep(peer);
        }
    }

    private void MaybeAskToSleep(StorePeer peer)
    {
        // The system region stays awake: it is one region, and placement should fail over as fast as awake regions do.
        // A leader without a majority must see that it leads nobody, which it would not do asleep.
        if (peer.Handle.Id == RegionId.System || peer.Writes.Proposed.Count > 0 || peer.Rounds.Any
            || peer.Handle.Holds is { Count: > 0 } || peer.Membership.Removed.Count > 0 || peer.Merge is not null
            || !loop.Contacts.HasLiveQuorum(peer)
            || peer.Handle.Applied != peer.Core.LastIndex)
        {
            return;
        }

        _livePeers.Clear();
        peer.Rest.Without.Clear();
        foreach (PeerDescriptor other in peer.Handle.Descriptor.Peers)
        {
            if (other.Store == loop.Context.Id || loop.Contacts.IsAlive(other.Store))
            {
                _livePeers.Add(other.Id);
            }
            else
            {
                peer.Rest.Without.Add(other.Store);
            }
        }

        if (!peer.Core.CanSleep(CollectionsMarshal.AsSpan(_livePeers)))
        {
            return;
        }

        peer.Rest.Fall(loop.Now);
        peer.Handle.Gate = null;
        foreach (PeerDescriptor other in peer.Handle.Descriptor.Peers)
        {
            if (other.Store != loop.Context.Id && _livePeers.Contains(other.Id))
            {
                peer.Rest.WaitsFor.Add(other.Id);
                loop.Outbox.Notify(peer, other, NoticeKind.Sleep, peer.Core.LastIndex);
            }
        }

        if (peer.Rest.WaitsFor.Count == 0)
        {
            LetSleep(peer);
        }
    }

    public void OnSleepAsked(StorePeer peer, PeerDescriptor leader, RegionNotice notice)
    {
        bool may = !peer.Core.IsLeader
            && peer.Core.Leader == leader.Id
            && peer.Core.Term.Value == notice.Term
            && peer.Core.LastIndex.Value == notice.Index
            && peer.Core.Committed.Value == notice.Index
            && peer.Core.Persisted.Value == notice.Index
            && peer.Handle.Applied.Value == notice.Index
            && !peer.Rounds.Any;
        if (may && peer.Sleep != SleepPhase.Asleep)
        {
            LetSleep(peer);
        }

        NoticeKind answer = may ? NoticeKind.SleepAccepted : NoticeKind.SleepRefused;
        loop.Outbox.Notify(peer, leader, answer, new LogIndex(notice.Index));
    }

    public void OnSleepAnswer(StorePeer peer, PeerDescriptor follower, RegionNotice notice)
    {
        if (peer.Sleep != SleepPhase.Falling || !peer.Core.IsLeader || peer.Core.Term.Value != notice.Term)
        {
            return;
        }

        if (notice.Kind == NoticeKind.SleepRefused || peer.Core.LastIndex.Value != notice.Index)
        {
            Wake(peer);
            return;
        }

        peer.Rest.WaitsFor.Remove(follower.Id);
        if (peer.Rest.WaitsFor.Count == 0)
        {
            LetSleep(peer);
        }
    }
}
