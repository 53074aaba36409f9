// Decides which peers leave the stores that run out of space: pure, so that tables test it. A move goes from a store
// above the high fill to one that is then still emptier than the first was. So the fullest of the two gets emptier, and
// no sequence of decisions can come back to where it started.
using Kv.Base;
using Kv.Protocol.V1;

namespace Kv.Placement.Balance;

/// <param name="plan">Gets the decisions.</param>
public sealed class SpaceBalance(PeerPlan plan)
{
    /// <summary>Pairs of a region and a target that one round examines. Every giving store has an equal part.</summary>
    private const int LooksMax = 200_000;

    /// <summary>Movable regions compared for one move; the best of them is good enough.</summary>
    private const int CandidatesMax = 64;

    /// <summary>A peer is not worth a move if it is so many times smaller than the mean of its store.</summary>
    private const int SmallPart = 8;

    /// <summary>Decides as many moves as the stores have room for, in turns, the fullest store first.</summary>
    public void Relieve()
    {
        var givers = new Queue<(PlannedStore Store, int LooksLeft)>();
        PlannedStore[] high = [.. plan.View.Stores.Select(store => plan.Find(store.Id)!).Where(Gives)];
        foreach (PlannedStore store in high.OrderByDescending(static store => store.Space.Fill))
        {
            givers.Enqueue((store, LooksMax / high.Length));
        }

        while (givers.TryDequeue(out (PlannedStore Store, int LooksLeft) giver))
        {
            if (Gives(giver.Store) && giver.Store.Room > 0 && TryMove(giver.Store, ref giver.LooksLeft))
            {
                givers.Enqueue(giver);
            }
        }
    }

    /// <summary>What keeps the peers on a store that should give some away; null = nothing does.</summary>
    public Why? WhyStuck(StoreView store)
    {
        PlannedStore from = plan.Find(store.Id)!;
        int looksLeft = LooksMax;
        if (!Gives(from) || plan.View.HeldBy(from.Id).All(static region => region.Id == RegionId.System)
            || FindMove(from, TargetsOf(from), ref looksLeft) is not null)
        {
            return null;
        }

        var why = new Why(Reason.NoEmptierStore) { Store = store.Id };
        PlannedStore[] unlabelled =
            [.. plan.View.Stores.Where(static one => one.LacksOnlyALabel).Select(one => plan.Find(one.Id)!)];
        looksLeft = LooksMax;
        return FindMove(from, unlabelled, ref looksLeft) is (_, PlannedStore to)
            ? why with { Store = to.Id, Other = store.Id, Name = to.View.Lacks }
            : why;
    }

    /// <summary>The fill that a target may have after the move.</summary>
    private static double FillMax(PlannedStore from) => Math.Min(from.Space.Fill, 1) - StoreSpace.FillMargin;

    /// <summary>
    /// The peers of a store that may have none are left to the repair. Those of a full store wait for all repairs: they
    /// take space elsewhere and free none that could be used, so the repairs might find too little.
    /// </summary>
    private bool Gives(PlannedStore store) => store.Space.Fill > StoreSpace.HighFill && store.Peers > 0
        && store.View is { Up: true, WhyNoPeers: null } && !(store.View.Health.IsFull && plan.HasWaitingRepair);

    private bool TryMove(PlannedStore from, ref int looksLeft)
    {
        PlannedStore[] targets = Array.FindAll(TargetsOf(from), static to => to.Room > 0);
        if (FindMove(from, targets, ref looksLeft) is not (RegionView region, PlannedStore to))
        {
            return false;
        }

        var why = new Why(Reason.SpaceUneven)
        {
            Store = from.Id,
            Other = to.Id,
            Count = from.Space.Percent,
            Of = to.Space.Percent,
        };
        bool isVoter = region.Peers.First(peer => peer.Store == from.Id).Voter;
        PeerChangeKind adds = isVoter ? PeerChangeKind.AddVoter : PeerChangeKind.AddLearner;
        plan.Add(new PeerMove(region.Id, to.Id, from.Id, why) { Adds = adds }, region);
        return true;
    }

    /// <summary>The emptiest first.</summary>
    private PlannedStore[] TargetsOf(PlannedStore from) =>
    [
        .. plan.Eligible.Where(to => to.Takes && to.Space.FillWith(0) <= FillMax(from))
            .OrderBy(static to => to.Space.Fill).ThenBy(static to => to.Peers).ThenBy(static to => to.Id),
    ];

    /// <summary>The move to the emptiest target, then that of the largest region, preferably led elsewhere.</summary>
    private (RegionView Region, PlannedStore To)? FindMove(PlannedStore from, PlannedStore[] targets, ref int looksLeft)
    {
        // Every peer on a store that is low on space may soon cost its region the quorum.
        long bytesMin = from.Space.Fill >= 1 ? 0 : Math.Max(1, from.MeanPeerBytes / SmallPart);
        (RegionView, PlannedStore)? best = null;
        (int Target, long LessBytes, bool IsLed) least = default;
        int candidates = 0;
        foreach (RegionView region in targets.Length == 0 ? [] : plan.View.HeldBy(from.Id))
        {
            if (looksLeft <= 0 || candidates == CandidatesMax)
            {
                break;
            }

            // The system region takes writes on a full disk, and placement would have to move with it.
            int target = region.Bytes >= bytesMin && region.Id != RegionId.System && plan.MayBalance(region)
                ? Array.FindIndex(targets, to => MayMove(region, from, to))
                : -1;
            looksLeft -= target < 0 ? targets.Length : target + 1;
            if (target < 0)
            {
                continue;
            }

            (int Target, long LessBytes, bool IsLed) rank = (target, -region.Bytes, region.LeaderStore == from.Id);
            if (candidates++ == 0 || rank.CompareTo(least) < 0)
            {
                (best, least) = ((region, targets[target]), rank);
            }
        }

        return best;
    }

    private bool MayMove(RegionView region, PlannedStore from, PlannedStore to) =>
        to.Space.FillWith(region.Bytes) <= FillMax(from) && to.Fits(region) && !region.Avoided.Contains(to.Id)
        && plan.Locations.StaysApart(region, from.View, to.View);
}
