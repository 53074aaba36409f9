// Owns the sums of one count of this store's peers. Only the raft loop adds to them, and it allocates nothing per peer.
using Kv.Base;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Raft;

namespace Kv.Store.Reporting;

internal sealed class PeerTally(StoreContacts contacts, int votersMin)
{
    private readonly Func<PeerDescriptor, bool> _isHeard = peer => contacts.Hears(peer.Store);
    private readonly Dictionary<StoreId, long> _lagEntries = [];
    private int _underReplicatedCount;
    private int _withoutQuorumCount;

    public int LeaderCount { get; private set; }

    /// <summary>Peers that know no leader of their region.</summary>
    public int LeaderlessCount { get; private set; }

    /// <summary>Keys with an intent, in the regions led here.</summary>
    public int MarkedKeyCount { get; private set; }

    public int ReadOnlyCount { get; private set; }

    public int MaintenanceCount { get; private set; }

    public int DemotedCount { get; private set; }

    public int LostCount { get; private set; }

    public ReplicationNumbers Replication(long leaderChangeCount) =>
        new(_underReplicatedCount, _withoutQuorumCount, leaderChangeCount, _lagEntries);

    public void Add(StorePeer peer)
    {
        RegionHandle region = peer.Handle;
        LeaderlessCount += region.Leader.Peer.IsNone ? 1 : 0;
        ReadOnlyCount += region.WriteMode is { Kind: not WriteModeKind.Writable } ? 1 : 0;
        MaintenanceCount += region.WriteMode?.Kind == WriteModeKind.Maintenance ? 1 : 0;
        DemotedCount += region.WriteMode?.Kind == WriteModeKind.Demoted ? 1 : 0;
        LostCount += region.IsLost ? 1 : 0;
        MarkedKeyCount += region.Leader.Peer == region.Self ? region.Holds?.Count ?? 0 : 0;
        _withoutQuorumCount += region.Descriptor.HasQuorum(_isHeard) ? 0 : 1;
        if (peer.Core.IsLeader)
        {
            LeaderCount++;
            AddVoters(peer.Core, region.Descriptor.Peers);
        }
    }

    private void AddVoters(RaftPeer leader, IReadOnlyList<PeerDescriptor> peers)
    {
        int voterCount = 0;
        bool lacksVoter = false;
        for (int i = 0; i < peers.Count; i++)
        {
            PeerDescriptor peer = peers[i];
            if (peer.Role == PeerRole.Learner)
            {
                continue;
            }

            voterCount++;
            if (peer.Id != leader.Id && leader.ProgressOf(peer.Id) is { } progress)
            {
                // A new leader does not know yet what a follower holds.
                ulong held = Math.Max(progress.Match.Value, leader.FirstIndex.Value - 1);
                _lagEntries[peer.Store] = _lagEntries.GetValueOrDefault(peer.Store)
                    + (long)(Math.Max(leader.Committed.Value, held) - held);
                lacksVoter |= !_isHeard(peer) || progress.State == ProgressState.Snapshot;
            }
        }

        _underReplicatedCount += lacksVoter || voterCount < votersMin ? 1 : 0;
    }
}
