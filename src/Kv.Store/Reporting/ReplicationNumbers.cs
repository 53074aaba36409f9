using Kv.Base;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Raft;

namespace Kv.Store.Reporting;

/// <summary>How well the regions of this store are replicated.</summary>
/// <param name="UnderReplicatedCount">Regions led here whose voter is lost, unreachable or needs a snapshot.</param>
/// <param name="WithoutQuorumCount">Peers here that hear no quorum of their region.</param>
/// <param name="LeaderChangeCount">How often a peer here has become leader since the start.</param>
/// <param name="LagEntries">For each other store, the committed entries of regions led here that it lacks.</param>
public sealed record ReplicationNumbers(
    int UnderReplicatedCount, int WithoutQuorumCount, long LeaderChangeCount,
    IReadOnlyDictionary<StoreId, long> LagEntries)
{
    /// <summary>Inside the raft loop.</summary>
    internal static ReplicationNumbers Count(
        PeerSet peers, StoreContacts contacts, long leaderChangeCount, int votersMin)
    {
        int underReplicated = 0;
        int withoutQuorum = 0;
        var lag = new Dictionary<StoreId, long>();
        Func<PeerDescriptor, bool> isHeard = peer => contacts.Hears(peer.Store);
        foreach (StorePeer peer in peers.All)
        {
            RegionDescriptor region = peer.Handle.Descriptor;
            withoutQuorum += region.HasQuorum(isHeard) ? 0 : 1;
            bool lacksVoter = peer.Core.IsLeader
                && region.Peers.Count(static one => one.Role != PeerRole.Learner) < votersMin;
            foreach (PeerProgress progress in peer.Core.IsLeader ? peer.Core.Status().Progress : [])
            {
                if (progress.Peer != peer.Core.Id && region.PeerOf(progress.Peer) is { } voter
                    && voter.Role != PeerRole.Learner)
                {
                    // A new leader does not know yet what a follower holds.
                    ulong held = Math.Max(progress.Match.Value, peer.Core.FirstIndex.Value - 1);
                    lag[voter.Store] = lag.GetValueOrDefault(voter.Store)
                        + (long)(Math.Max(peer.Core.Committed.Value, held) - held);
                    lacksVoter |= !isHeard(voter) || progress.State == ProgressState.Snapshot;
                }
            }

            underReplicated += lacksVoter ? 1 : 0;
        }

        return new ReplicationNumbers(underReplicated, withoutQuorum, leaderChangeCount, lag);
    }
}
