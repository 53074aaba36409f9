// Decides what a region's peers need, whatever the other regions have: pure, so that tables test it. In this order: no
// voter too many, no lost peer, no voter too few, a quorum with space for writes, no peer where none should be, and
// voters in different places.
using Kv.Base;
using Kv.Protocol.V1;
using Rank = ((bool IsAvoided, long Closeness) Score, bool IsBusy, double Fill);

namespace Kv.Placement.Balance;

/// <param name="plan">Gets the decisions.</param>
/// <param name="votersWanted">Voters of each region, if there are enough stores.</param>
public sealed class PeerRepair(PeerPlan plan, int votersWanted)
{
    /// <summary>Checks the region's peers. If a move is needed and possible, this decides it.</summary>
    public PeerFinding Check(RegionView region)
    {
        PeerFinding finding = Repair(region);
        plan.HasWaitingRepair |= finding.Blocked?.Reason == Reason.MovesFull;
        return finding;
    }

    /// <summary>Checks only whether its voters are apart, whatever else the region needs.</summary>
    public PeerFinding CheckSpread(RegionView region)
    {
        int voters = region.Peers.Count(static peer => peer.Voter);
        long closeness = plan.Locations.Closeness(region, default, null);

        // The removal of a surplus voter needs no place.
        bool isUnavoidable = voters <= votersWanted && closeness <= plan.Locations.LeastCloseness(voters);
        return closeness == 0
            ? new PeerFinding(new Why(Reason.PeersInPlace))
            : new PeerFinding(
                plan.Locations.WhyShared(region), Blocked: isUnavoidable ? new(Reason.NoPlaceApart) : null);
    }

    /// <summary>Whether the region's next move would take the room of others.</summary>
    public bool IsUrgent(RegionView region) => region.Peers.Any(plan.IsLost)
        || region.Peers.Count(static peer => peer.Voter) < votersWanted || WhyUnwritable(region) is not null;

    /// <summary>Why the region rejects writes for lack of space; null = it does not.</summary>
    public Why? WhyUnwritable(RegionView region)
    {
        int full = region.Peers.Count(IsFullVoter);
        if (full == 0
            || Protocol.Quorum.IsMet(region.Peers, RoleOf, peer => !IsFullVoter(peer) && !plan.IsLost(peer)))
        {
            return null;
        }

        return new Why(Reason.QuorumFull) { Count = full, Of = region.Peers.Count(static peer => peer.Voter) };

        static PeerRole RoleOf(PeerView peer) => peer.Voter ? PeerRole.Voter : PeerRole.Learner;
    }

    /// <summary>
    /// Whether room on this store would help a region that waits for room on another one: a new peer would be as far
    /// from the region's other peers here.
    /// </summary>
    public bool WouldTake(StoreId store, RegionView region, PeerFinding waiting) => waiting.Blocked is { } blocked
        && (store == blocked.Store
            || (plan.Find(store) is { Takes: true } place && place.Fits(region)
                && plan.Find(blocked.Store) is { } busy
                && ScoreOf(region, waiting.Why.Store, place).CompareTo(ScoreOf(region, waiting.Why.Store, busy)) <= 0));

    private PeerFinding Repair(RegionView region)
    {
        int voters = region.Peers.Count(static peer => peer.Voter);
        if (voters > votersWanted)
        {
            PeerView surplus = Surplus(region);
            Why why = WhyUnfit(surplus) ?? new Why(Reason.TooManyVoters) { Count = voters, Of = votersWanted };
            return Decide(new PeerMove(region.Id, default, surplus.Store, why), region);
        }

        if (FindPeer(region, plan.IsLost) is { } lost)
        {
            return Replace(region, lost, WhyUnfit(lost)!.Value);
        }

        if (voters < votersWanted)
        {
            return Complete(region, new Why(Reason.TooFewVoters) { Count = voters, Of = votersWanted });
        }

        if (WhyUnwritable(region) is { } unwritable)
        {
            return LeaveFullStore(region, unwritable);
        }

        return FindPeer(region, peer => WhyUnfit(peer) is not null) is { } leaving
            ? Replace(region, leaving, WhyUnfit(leaving)!.Value)
            : Spread(region, voters);
    }

    private static PeerView? FindPeer(RegionView region, Func<PeerView, bool> suits)
    {
        foreach (PeerView peer in region.Peers)
        {
            if (suits(peer))
            {
                return peer;
            }
        }

        return null;
    }

    private Why? WhyUnfit(PeerView peer) =>
        plan.Find(peer.Store) is not { } store ? new Why(Reason.StoreDown) { Store = peer.Store }
        : peer.Stopped is { } reason ? new Why(Reason.PeerStopped) { Store = peer.Store, Name = reason }
        : store.View.WhyNoPeers;

    private bool IsFullVoter(PeerView peer) => peer.Voter && plan.Find(peer.Store) is { View.Health.IsFull: true };

    private PeerFinding Replace(RegionView region, PeerView peer, Why why)
    {
        (StoreId to, Why blocked) = FindPlace(region, peer.Store);
        bool hasPlace = !to.IsNone || blocked.Reason == Reason.MovesFull;
        if (peer.Voter && (plan.IsLost(peer) || !hasPlace) && FindLearner(region, hasPlace) is { } learner)
        {
            // An administrator may have wanted a learner, but a voter is needed more.
            return Decide(
                new PeerMove(region.Id, learner, peer.Store, why) { Adds = PeerChangeKind.Promote }, region);
        }

        if (!hasPlace && peer.Stopped is not null)
        {
            // It holds nothing that counts, and after its removal its store can take a new one.
            return Decide(new PeerMove(region.Id, default, peer.Store, why), region);
        }

        // A peer that has to leave a living store can wait; a lost one is missing.
        if (!to.IsNone && !plan.IsLost(peer) && plan.Find(peer.Store) is { View.Up: true, Room: <= 0 })
        {
            (to, blocked) = (default, new Why(Reason.MovesFull) { Store = peer.Store });
        }

        PeerChangeKind adds = peer.Voter ? PeerChangeKind.AddVoter : PeerChangeKind.AddLearner;
        return to.IsNone
            ? new PeerFinding(why, Blocked: blocked)
            : Decide(new PeerMove(region.Id, to, peer.Store, why) { Adds = adds }, region);
    }

    private PeerFinding Complete(RegionView region, Why why)
    {
        (StoreId to, Why blocked) = FindPlace(region, default);
        if (FindLearner(region, hasPlace: !to.IsNone || blocked.Reason == Reason.MovesFull) is { } learner)
        {
            return Decide(new PeerMove(region.Id, learner, default, why) { Adds = PeerChangeKind.Promote }, region);
        }

        return to.IsNone
            ? new PeerFinding(why, Blocked: blocked)
            : Decide(new PeerMove(region.Id, to, default, why), region);
    }

    /// <summary>
    /// Replaces the voter on a full store that leaves the voters farthest apart, then that on the fullest store. As
    /// for a lost voter, a shared place is better than none.
    /// </summary>
    private PeerFinding LeaveFullStore(RegionView region, Why why)
    {
        long ClosenessWithout(PeerView peer) => plan.Eligible
            .Where(place => place.Takes && place.Fits(region))
            .Select(place => plan.Locations.Closeness(region, peer.Store, place.View))
            .DefaultIfEmpty().Min();

        PeerView leaving = region.Peers.Where(IsFullVoter)
            .MinBy(peer => (ClosenessWithout(peer), -plan.Find(peer.Store)!.Space.Fill));
        return Replace(region, leaving, why with { Store = leaving.Store });
    }

    /// <summary>Whether two of its voters share a place, and one could go elsewhere.</summary>
    private PeerFinding Spread(RegionView region, int voters)
    {
        long least = plan.Locations.Closeness(region, default, null);
        if (least == 0)
        {
            return new PeerFinding(new Why(Reason.PeersInPlace));
        }

        Why why = plan.Locations.WhyShared(region);
        var none = new Why(Reason.NoPlaceApart);
        if (least <= plan.Locations.LeastCloseness(voters))
        {
            return new PeerFinding(why, Blocked: none);
        }

        PeerMove? best = null;
        foreach (PeerView peer in region.Peers.Where(static peer => peer.Voter)
            .OrderBy(peer => peer.Id == region.Leader))
        {
            (StoreId to, Why blocked) = FindPlace(region, peer.Store);
            none = blocked.Reason == Reason.MovesFull ? blocked : none;
            if (plan.Find(to) is { } place && ScoreOf(region, peer.Store, place) is (IsAvoided: false, long after)
                && after < least)
            {
                least = after;
                best = new PeerMove(region.Id, to, peer.Store, why);
            }
        }

        return best is null ? new PeerFinding(why, Blocked: none) : Decide(best, region);
    }

    /// <summary>
    /// The store of a learner that can become a voter soon, since it has most of the data. A store where a new peer
    /// failed lately is tried again only if there is no place for another peer.
    /// </summary>
    private StoreId? FindLearner(RegionView region, bool hasPlace)
    {
        foreach (PeerView peer in region.Peers)
        {
            if (!peer.Voter && peer.UpToDate && plan.FindEligible(peer.Store) is { View.Health.IsFull: false }
                && !(hasPlace && region.Avoided.Contains(peer.Store)))
            {
                return peer.Store;
            }
        }

        return null;
    }

    /// <summary>
    /// The voter whose loss costs least: one that has stopped, then on a store that is not up, then where none should
    /// be, then near another one, then on a store that takes no peers now, then in the store group with the fewest,
    /// then not the leader, then on the store with the most peers.
    /// </summary>
    private PeerView Surplus(RegionView region) => region.Peers
        .Where(static peer => peer.Voter)
        .OrderBy(static peer => peer.Stopped is null)
        .ThenBy(peer => plan.Find(peer.Store) is { View.Up: true })
        .ThenBy(peer => WhyUnfit(peer) is null)
        .ThenBy(peer => plan.Locations.Closeness(region, peer.Store, null))
        .ThenBy(peer => plan.Find(peer.Store) is { Takes: true })
        .ThenBy(peer => Math.Min(plan.Groups.VotersNear(region, peer.Store, default), votersWanted))
        .ThenBy(peer => peer.Store == region.LeaderStore)
        .ThenByDescending(peer => plan.FindEligible(peer.Store)?.Peers ?? 0)
        .ThenBy(static peer => peer.Store)
        .First();

    /// <summary>
    /// The store that can take a peer of the region: farthest from its others, then with most space, then with the
    /// fewest peers. If a farther one has no room now, the region waits for it. A store where a new peer failed lately
    /// is the last choice.
    /// </summary>
    private (StoreId Store, Why Blocked) FindPlace(RegionView region, StoreId without)
    {
        PlannedStore? best = null;
        Rank least = default;
        foreach (PlannedStore place in plan.Eligible)
        {
            if (!place.Takes || !place.Fits(region))
            {
                continue;
            }

            double fill = Math.Max(StoreSpace.LowFill, place.Space.FillWith(region.Bytes));
            bool isBusy = place.Room <= 0;
            Rank rank = (ScoreOf(region, without, place), isBusy, fill);
            int order = rank.CompareTo(least);
            if (best is null || order < 0 || (order == 0 && PlannedStore.ByCount(place, best) < 0))
            {
                (best, least) = (place, rank);
            }
        }

        if (best is null)
        {
            return (default, WhyNoStore(region));
        }

        return least.IsBusy ? (default, new Why(Reason.MovesFull) { Store = best.Id }) : (best.Id, default);
    }

    /// <summary>The least is best.</summary>
    private (bool IsAvoided, long Closeness) ScoreOf(RegionView region, StoreId without, PlannedStore place) =>
        (region.Avoided.Contains(place.Id), plan.Locations.Closeness(region, without, place.View));

    /// <summary>Names a store that lacks only a label, or else only space: that is what would help.</summary>
    private Why WhyNoStore(RegionView region)
    {
        var why = new Why(Reason.NoStoreForPeer) { Count = region.Peers.Count };
        StoreView[] others = [.. plan.View.Stores.Where(store => !region.IsOn(store.Id))];
        if (Array.Find(others, static store => store.LacksOnlyALabel) is { } unlabelled)
        {
            return why with { Store = unlabelled.Id, Name = unlabelled.Lacks };
        }

        StoreView? emptiest = others.Where(static store => store.IsEligible).MaxBy(static one => one.Space.SpareBytes);
        return why with { Store = emptiest?.Id ?? default, Of = region.Bytes };
    }

    private PeerFinding Decide(PeerMove move, RegionView region)
    {
        plan.Add(move, region);
        return new PeerFinding(move.Why, move);
    }
}
