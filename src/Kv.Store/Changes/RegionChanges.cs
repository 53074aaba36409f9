using Kv.Base;
using Kv.Protocol.Commands;
using Kv.Protocol.Raft.V1;
using Kv.Raft;

namespace Kv.Store.Changes;

/// <summary>
/// Changes of the region itself: proposed here, and put into force when apply has made them durable (Split law, Truth
/// law).
/// </summary>
internal sealed class RegionChanges(LoopParts loop)
{
    /// <summary>
    /// Proposes what changes the region itself; null when it was taken, else why not. Until it is applied there are no
    /// reads under lease.
    /// </summary>
    public string? Propose(StorePeer peer, RegionCommand command)
    {
        RegionId region = peer.Handle.Id;
        if (peer.IsRangeChanging)
        {
            return $"a change of region {region} is in progress";
        }

        if (peer.Pause.IsOn(loop.Now))
        {
            return $"a view of region {region} opens";
        }

        loop.Sleep.Wake(peer);
        ulong time = Math.Max(loop.RegionClock.Now(peer.Handle), peer.Writes.Time);
        command.RegionTime = time;
        byte[] entry = RegionCommandCodec.Encode(command);
        ProposeResult result = peer.Core.Propose(entry, Crc32C.Compute(entry), loop.Now);
        if (!result.IsAccepted)
        {
            return $"region {region} takes no change now: {result.Outcome}";
        }

        // Before anything of it leaves this store (Split law).
        peer.Handle.Gate = null;
        peer.NoteRangeChange(result.Index, result.Term);
        peer.Writes.NoteTime(time);
        loop.Peers.Touch(peer);
        return null;
    }

    /// <summary>What the region's log did to a peer, once that is durable; before what follows is applied.</summary>
    public void OnApplied(StorePeer peer, RegionChange change, LogIndex index)
    {
        loop.Reports.Soon(peer);
        if (change.Refusal is { } refusal)
        {
            StoreLog.ChangeRefused(loop.Context.Logger, peer.Handle.Id.Value, refusal);
            return;
        }

        switch (change)
        {
            case LeavingChange leaving:
                peer.Membership.NoteRemoval(index.Next());
                if (peer.Core.IsLeader)
                {
                    // It tells everybody that the change is committed, and leads no more.
                    peer.Core.ApplyConfChange(leaving.Change);
                }

                break;
            case GoneChange:
                StoreLog.PeerGone(loop.Context.Logger, peer.Handle.Id.Value, peer.Handle.Self.Value);
                loop.Life.Bury(peer, Errors.RegionNotFound(peer.Handle.Id.Value));
                loop.Tombstones.Add(peer.Handle.Id, peer.Handle.Self, peer.Merging.IsAway);
                break;
            case MembershipChange membership:
                ConfState conf = peer.Core.ApplyConfChange(membership.Change);
                Invariant.Require(conf.Voters.SequenceEqual(Membership.ConfOf(change.Region).Voters));
                peer.Membership.Enter(loop.Now);
                loop.Removals.NoteRemoved(peer, membership, index);

                // Not to know that a joint membership is over may mean to need the votes of those who are gone.
                peer.Core.TellCommit();
                break;
            case SplitChange or MergeChange:
                // The others go on as soon as they know that the change is committed.
                peer.Core.TellCommit();
                TakeConsequences(change);
                if (change is MergeChange merge)
                {
                    loop.Merges.OnMergeStep(peer, merge);
                }

                break;
            default:
                break;
        }
    }

    /// <summary>What a change did to other regions, whatever became of the peer that applied it.</summary>
    public void TakeConsequences(RegionChange? change)
    {
        if (change is SplitChange split)
        {
            loop.Splits.BringToLife(split);
        }
        else if (change is MergeChange { Absorbed: { } absorbed })
        {
            loop.Merges.BuryAbsorbed(absorbed, change.Region);
        }
    }
}
