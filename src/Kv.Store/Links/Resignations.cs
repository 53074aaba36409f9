// Owns the decision that a peer must not lead because its appends reach a quorum late or never (Link law).
// Invariant: a leader resigns only if the appends of another voter would reach one.
using Kv.Base;

namespace Kv.Store.Links;

internal sealed class Resignations(StoreId self, LinkWatch links, StoreContacts contacts, PeerSet peers)
{
    public long Count { get; private set; }

    public void Check(StorePeer peer)
    {
        bool reachesQuorum = links.Blocked.Count == 0 || links.ReachesQuorum(self, peer.Handle.Descriptor);
        peer.Core.CannotReplicate = !reachesQuorum && !FindSuccessor(peer).IsNone;
        bool hasFailedToLeave = peer.Departure?.Term == peer.Core.Term && !peer.Core.IsHandingOver;
        if (peer.Core.IsLeader && (peer.Core.CannotReplicate || hasFailedToLeave))
        {
            TryResign(peer);
            peer.Departure = null;
        }
    }

    /// <summary>Resigns for the voter that has most of the log. False = no other voter reaches a quorum.</summary>
    public bool TryResign(StorePeer peer)
    {
        PeerId successor = FindSuccessor(peer);
        if (successor.IsNone)
        {
            return false;
        }

        Count++;
        peer.Core.ResignFor(successor);
        peers.Touch(peer);
        return true;
    }

    /// <summary>It gets no further entries, and is elected only if it holds the most.</summary>
    private PeerId FindSuccessor(StorePeer peer)
    {
        List<Successor> able = Successors
            .Of(peer, contacts, store => contacts.Hears(store) && links.ReachesQuorum(store, peer.Handle.Descriptor))
            .ConvertAll(one => one with { HasDeclined = one.Peer == peer.Departure?.Target });
        return Successors.Choose(able, peer.Handle.Id, lagMax: 0)?.Peer ?? default;
    }
}
