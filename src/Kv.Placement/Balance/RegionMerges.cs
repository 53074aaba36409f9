// Decides which regions can be merged and what has to be moved before: pure, so that tables test it.
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Placement.Balance;

public static class RegionMerges
{
    /// <summary>Why the region cannot be merged into the other, wherever their peers are; null = it can.</summary>
    public static string? Refuse(RegionDescriptor source, RegionDescriptor target) =>
        source.Id == target.Id ? $"region {source.Id} cannot be merged into itself"
        : source.IsSystem || target.IsSystem ? "the system region is never merged"
        : source.IsJoint ? $"the peers of region {source.Id} are being changed"
        : target.IsJoint ? $"the peers of region {target.Id} are being changed"
        : !source.End.AsSpan().SequenceEqual(target.Start) && !target.End.AsSpan().SequenceEqual(source.Start)
            ? $"regions {source.Id} and {target.Id} are not neighbours"
        : null;

    /// <summary>
    /// The changes that move the source's peers to the target's stores: additions first, then removals.
    /// </summary>
    public static IReadOnlyList<PeerChange> Moves(RegionDescriptor source, RegionDescriptor target)
    {
        var moves = new List<PeerChange>();
        foreach (PeerDescriptor peer in target.Peers)
        {
            if (source.PeerOn(peer.Store) is null)
            {
                moves.Add(new PeerChange
                {
                    Kind = peer.Role == PeerRole.Learner ? PeerChangeKind.AddLearner : PeerChangeKind.AddVoter,
                    StoreId = peer.Store.Value,
                });
            }
        }

        foreach (PeerDescriptor peer in source.Peers)
        {
            if (target.PeerOn(peer.Store) is null)
            {
                moves.Add(new PeerChange { Kind = PeerChangeKind.Remove, StoreId = peer.Store.Value });
            }
        }

        return moves;
    }
}
