using Kv.Base;
using Kv.Protocol;
using Kv.Protocol.Placement.V1;
using Kv.Raft;

namespace Kv.Store.Changes;

/// <summary>
/// Changes of a region's members, proposed by its leader.
/// </summary>
internal sealed class MembershipChanges(LoopParts loop)
{
    /// <summary>Null when the change of membership was proposed, else why not.</summary>
    public string? Propose(StorePeer peer, IReadOnlyList<PeerStep> steps)
    {
        if (Merges.WhyMerging(peer) is { } merging)
        {
            return merging;
        }

        if (peer.Pause.IsOn(loop.Now))
        {
            return $"a view of region {peer.Handle.Id} opens";
        }

        RegionDescriptor region = peer.Handle.Descriptor;
        var changes = new List<ConfChangeStep>();
        var places = new List<PeerDescriptor>();
        foreach (PeerStep step in steps)
        {
            if (step.Peer is null || step.Peer.Id == 0 || step.Peer.StoreId == 0)
            {
                return "a step of the change names no peer";
            }

            ConfChangeKind kind = step.Kind switch
            {
                PeerStepKind.AddLearner => ConfChangeKind.AddLearner,
                PeerStepKind.Promote => ConfChangeKind.AddVoter,
                PeerStepKind.Remove => ConfChangeKind.RemovePeer,
                _ => default,
            };
            if (kind == default)
            {
                return $"a step of the change is of kind {step.Kind}, which this store does not know";
            }

            var id = new PeerId(step.Peer.Id);
            if (kind == ConfChangeKind.AddVoter && !loop.Contacts.IsAlive(new StoreId(step.Peer.StoreId)))
            {
                // Its region may sleep, and then does not know that the learner answers no more.
                return $"store {step.Peer.StoreId}, whose peer is to vote, is unreachable";
            }

            changes.Add(new ConfChangeStep(kind, id));
            places.Add(new PeerDescriptor(id, new StoreId(step.Peer.StoreId), default));
        }

        var change = new ConfChange(changes, ConfTransition.Auto, Membership.Context(region, places));
        if (changes.Count == 0 || Membership.Change(region, change) is not { } next)
        {
            return $"the change does not fit the peers of {region}";
        }

        IReadOnlyList<PeerId> voters = Membership.ConfOf(next).Voters;
        int answering = voters.Count(
            voter => loop.Contacts.IsAlive(next.PeerOf(voter)!.Value.Store) && peer.Core.IsAnswering(voter));
        if (answering <= voters.Count / 2)
        {
            // Such a membership would be entered and never left: a damaged peer on a living store has no vote.
            return $"of the {voters.Count} voters that region {region.Id} would have, {answering} respond now: too few "
                + "for a quorum";
        }

        loop.Sleep.Wake(peer);
        ProposeResult result = peer.Core.ProposeConfChange(change, loop.Now);
        loop.Peers.Touch(peer);
        return result.Outcome switch
        {
            ProposeOutcome.Accepted => null,
            ProposeOutcome.ConfChangeRefused =>
                $"region {region.Id} waits until its learner has caught up, or its last change is applied",
            _ => $"region {region.Id} takes no change of membership now: {result.Outcome}",
        };
    }
}
