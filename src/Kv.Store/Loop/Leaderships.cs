using Kv.Base;
using Kv.Raft;
using Kv.Store.Expiring;

namespace Kv.Store.Loop;

/// <summary>
/// Notices that leadership came, went or moved, and opens and closes the gate for reads under lease (Read law).
/// </summary>
internal sealed class Leaderships(LoopParts loop)
{
    private const long GateRefreshMs = 100;

    private Term _systemTerm = Term.Zero;
    private bool _beganToWaitForApply;

    /// <summary>How often a peer here has become leader.</summary>
    public long WonCount { get; private set; }

    /// <summary>
    /// Whether what others see of the peer is behind its core: who leads, or how long a leader may read. Nobody needs
    /// the end of a lease to the millisecond.
    /// </summary>
    public bool IsOutdated(StorePeer peer)
    {
        RaftPeer core = peer.Core;
        if (peer.KnownLeader != (core.IsLeader ? core.Id : core.Leader, core.Term))
        {
            return true;
        }

        return core.IsLeader && (peer.Handle.Gate is null
            || peer.KnownGate.LeaseEnd.MsSince(loop.Now) < loop.Options.LeaseMs - (2 * GateRefreshMs));
    }

    /// <summary>Notices that leadership came, went or moved, and tells everyone who acts on it.</summary>
    public void Update(StorePeer peer)
    {
        RaftPeer core = peer.Core;
        PeerId leader = core.IsLeader ? core.Id : core.Leader;
        if (peer.KnownLeader != (leader, core.Term))
        {
            StoreId store = leader.IsNone ? default : peer.StoreOf(leader);
            peer.PublishLeader(new LeaderHint(leader, store, core.Term));
            loop.Reports.Soon(peer);
        }

        bool leads = core.IsLeader;
        bool led = peer.LedTerm != Term.Zero;
        if (led && (!leads || core.Term != peer.LedTerm))
        {
            peer.Handle.Gate = null;
            peer.NoteLed(Term.Zero);
            loop.Writes.Abandon(peer);
            EndOf(peer);
        }

        if (leads && peer.LedTerm != core.Term)
        {
            peer.NoteLed(core.Term);
            WonCount++;
            peer.Merging.LeadSince(loop.Now);
            peer.Cut.Forget();
            peer.NoteActive(loop.Now);
        }

        if (leads && peer.Handle.Id == RegionId.System && _systemTerm != core.Term
            && peer.Handle.AppliedTerm == core.Term)
        {
            _systemTerm = core.Term;
            loop.Context.SystemListener?.OnLeadership(core.Term);
        }
    }

    /// <summary>The peer leads no more: if it led the system region, placement ends here.</summary>
    public void EndOf(StorePeer peer)
    {
        if (peer.Handle.Id == RegionId.System && _systemTerm != Term.Zero)
        {
            _systemTerm = Term.Zero;
            loop.Context.SystemListener?.OnLeadershipLost();
        }
    }

    /// <summary>Whether a peer began to wait for the apply loop since the last call.</summary>
    public bool TakeBeganToWait()
    {
        bool began = _beganToWaitForApply;
        _beganToWaitForApply = false;
        return began;
    }

    public void UpdateGate(StorePeer peer)
    {
        RaftPeer core = peer.Core;
        bool hasApplied = peer.Handle.AppliedTerm == core.Term;
        if (!core.IsLeader || peer.Sleep != SleepPhase.Awake || !hasApplied
            || peer.IsRangeChanging || !peer.MayRead)
        {
            peer.Handle.Gate = null;
            return;
        }

        ulong version = peer.Handle.Descriptor.Epoch.Version;
        (Term knownTerm, ulong knownVersion, Instant knownEnd) = peer.KnownGate;
        bool isOpen = peer.Handle.Gate is not null && knownTerm == core.Term && knownVersion == version;
        if (!isOpen
            && (peer.Handle.LeasesSince is not { } since || since.Term != core.Term || since.Version != version))
        {
            peer.Handle.LeasesSince = new LeaseStart(core.Term, version, loop.RegionClock.Now(peer.Handle));
        }

        Instant leaseEnd = core.LeaseEnd(loop.Now);
        if (leaseEnd <= loop.Now || Buggify.At("store.gate.closed"))
        {
            peer.Handle.Gate = null;
            return;
        }

        if (!isOpen || leaseEnd < knownEnd || leaseEnd.MsSince(knownEnd) >= GateRefreshMs)
        {
            peer.PublishGate(core.Term, version, leaseEnd);
        }
    }

    /// <summary>
    /// Who waits for something to be applied: reads that a round has answered; a leader that may not read yet;
    /// committed entries that are held back until others are applied; placement.
    /// </summary>
    public void UpdateWakesOnApply(StorePeer peer)
    {
        bool waits = peer.Rounds.Indexed.Count > 0
            || (peer.Core.IsLeader && peer.Handle.Gate is null)
            || peer.Core.HoldsBackCommitted
            || peer.Core.ReadAwaitsApply
            || peer.Handle.Id == RegionId.System;
        if (waits != peer.Handle.WakesOnApply)
        {
            peer.Handle.WakesOnApply = waits;
            _beganToWaitForApply |= waits;
        }
    }
}
