using Kv.Protocol.V1;

namespace Kv.Protocol;

/// <summary>
/// The rule for a quorum outside raft: a majority of the voters, and in a joint configuration of both memberships.
/// </summary>
public static class Quorum
{
    /// <summary>Whether the peers that count are a quorum of the region.</summary>
    public static bool IsMet(Region region, Func<Peer, bool> counts) =>
        IsMet(region.Peers, static peer => peer.Role, counts);

    /// <summary>Whether the peers that count are a quorum of these peers.</summary>
    public static bool IsMet<TPeer>(IReadOnlyList<TPeer> peers, Func<TPeer, PeerRole> roleOf, Func<TPeer, bool> counts)
    {
        // In each membership: the voters that count, less those that do not.
        int incomingMargin = 0;
        int outgoingMargin = 0;
        for (int i = 0; i < peers.Count; i++)
        {
            PeerRole role = roleOf(peers[i]);
            if (role == PeerRole.Learner)
            {
                continue;
            }

            int vote = counts(peers[i]) ? 1 : -1;
            incomingMargin += role is PeerRole.Voter or PeerRole.IncomingVoter ? vote : 0;
            outgoingMargin += role is not PeerRole.IncomingVoter ? vote : 0;
        }

        return incomingMargin > 0 && outgoingMargin > 0;
    }
}
