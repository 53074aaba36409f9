// Moves a peer of a busy region to a quiet store, by the same rules as every other move.
using Kv.Base;

namespace Kv.Placement.Balance;

public sealed partial class PeerBalance
{
    /// <summary>A region is quiet when it has fewer requests than the busy one divided by this number.</summary>
    private const int QuietPart = 8;

    /// <summary>
    /// Moves that give the store a peer of the region. It comes from the busiest store that can give one that does not
    /// lead; empty = none can now. Where the counts would become less even, a peer of a quiet region goes the other
    /// way.
    /// </summary>
    public IReadOnlyList<PeerMove> Exchange(RegionView region, StoreId store, Why why)
    {
        if (plan.Find(store) is not { Takes: true, Room: > 0 } to)
        {
            return [];
        }

        foreach (PeerView peer in region.Peers.OrderByDescending(peer => plan.View.ShareOf(peer.Store).Requests))
        {
            if (peer.Id == region.Leader || !peer.Voter || plan.FindEligible(peer.Store) is not { Room: > 0 } from
                || !MayMove(region, from, to) || !StaysApart(region, from, to))
            {
                continue;
            }

            var there = new PeerMove(region.Id, store, peer.Store, why);
            if (from.Peers > to.Peers)
            {
                return [there];
            }

            // Each of the two stores then takes part in two moves.
            if (from.Takes && from.Room > 1 && to.Room > 1
                && FindRegion(to, from, region.Bytes, CandidatesMax, IsQuiet) is { } back)
            {
                return [there, new PeerMove(back.Id, peer.Store, store, why)];
            }
        }

        return [];

        bool IsQuiet(RegionView other) => other.Id != RegionId.System && !other.PeersSettle
            && other.LeaderStore != store && other.Requests * QuietPart <= region.Requests;
    }
}
