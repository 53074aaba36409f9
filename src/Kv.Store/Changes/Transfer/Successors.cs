// Owns the choice of the next leader whenever a store gives a leadership up by itself: because it stops, is stuck, is
// full, or cannot replicate. The caller says only which stores are out of the question.
using Kv.Base;
using Kv.Protocol;
using Kv.Protocol.Raft.V1;
using Kv.Protocol.V1;
using Faults = (bool Lags, bool Leaves, bool HasDeclined, bool IsStuck, bool IsFull);

namespace Kv.Store.Changes;

internal static class Successors
{
    /// <summary>A peer that lacks no more entries is as good as any, if the leader can still send them.</summary>
    public const int LagMax = 64;

    /// <summary>The region's other voters on stores that may lead.</summary>
    public static List<Successor> Of(StorePeer peer, StoreContacts contacts, Func<StoreId, bool> mayLead)
    {
        var successors = new List<Successor>();
        foreach (PeerDescriptor other in peer.Handle.Descriptor.Peers)
        {
            if (other.Role != PeerRole.Learner && other.Id != peer.Handle.Self && mayLead(other.Store))
            {
                successors.Add(new Successor(other.Id, other.Store, peer.Core.ProgressOf(other.Id)?.Match.Value ?? 0)
                {
                    Leaves = other.Role is PeerRole.DemotingVoter or PeerRole.LeavingVoter,
                    IsStuck = !contacts.MakesProgress(other.Store),
                    IsFull = contacts.All.GetValueOrDefault(other.Store)?.Disk == DiskState.Full,
                });
            }
        }

        return successors;
    }

    /// <summary>
    /// The healthiest of those with most of the log. Among equals it depends on the region, so that no store gets all.
    /// </summary>
    public static Successor? Choose(IReadOnlyList<Successor> successors, RegionId region, int lagMax = LagMax)
    {
        if (successors.Count == 0)
        {
            return null;
        }

        ulong most = successors.Max(static one => one.Match);
        Faults least = successors.Min(one => FaultsOf(one, most, lagMax));
        Successor[] best = [.. successors.Where(one => FaultsOf(one, most, lagMax) == least)];
        return best[region.Value % (ulong)best.Length];
    }

    /// <summary>The worst fault comes first, so the least is best.</summary>
    private static Faults FaultsOf(Successor one, ulong mostMatch, int lagMax) =>
        (one.Match + (ulong)lagMax < mostMatch, one.Leaves, one.HasDeclined, one.IsStuck, one.IsFull);
}
