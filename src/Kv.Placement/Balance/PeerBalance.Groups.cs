// Evens the counts by moving all voters of a region into one store group. Each of these moves goes from a store above
// the mean to one below it, so the groups cost no move that the even spread would not need.
using Kv.Base;

namespace Kv.Placement.Balance;

public sealed partial class PeerBalance
{
    /// <summary>Null = no region can move as a whole; false = one can, when its stores have room.</summary>
    private bool? MoveIntoGroup()
    {
        if (plan.Groups.All.Count == 0 || _byCount.Count == 0)
        {
            return null;
        }

        _byCount.Sort(PlannedStore.ByCount);
        double mean = _byCount.Average(static place => place.Peers);
        bool? moved = null;
        foreach (IReadOnlyList<StoreId> group in _byCount.Select(place => plan.Groups.Of(place.Id)).Distinct())
        {
            PlannedStore[] targets = [.. _byCount.Where(to => to.Takes && to.Peers < mean && group.Contains(to.Id))];
            if (targets.Length == 0 || FindGroupMove(group, targets, mean) is not (RegionView region, var steps))
            {
                continue;
            }

            if (steps.TrueForAll(static step => step.From.Room > 0 && step.To.Room > 0))
            {
                PeerMove[] moves = [.. steps.Select(step => CountMove(region, step.From, step.To))];
                plan.Add(moves[0] with { Further = moves[1..] }, region);
                return true;
            }

            _waits = true;
            moved = false;
        }

        return moved;
    }

    /// <summary>Of the fullest store outside the group that has room, the region that needs the fewest steps.</summary>
    private (RegionView, List<(PlannedStore From, PlannedStore To)>)? FindGroupMove(
        IReadOnlyList<StoreId> group, PlannedStore[] targets, double mean)
    {
        PlannedStore? fullest = _byCount
            .Where(from => from.Peers > mean && from.Peers - targets[0].Peers >= 2 && !group.Contains(from.Id))
            .MaxBy(static from => (from.Room > 0, from.Peers));
        if (fullest is null)
        {
            return null;
        }

        (RegionView Region, List<(PlannedStore, PlannedStore)> Steps)? best = null;
        foreach (RegionView region in plan.View.HeldBy(fullest.Id).Take(CandidatesMax))
        {
            // Placement runs where the system region is led, so that region does not move as a whole.
            if (++_looks <= LooksMax && region.Id != RegionId.System
                && StepsInto(group, targets, region, mean) is { Count: > 0 } steps
                && steps.Count < (best?.Steps.Count ?? int.MaxValue))
            {
                best = (region, steps);
            }
        }

        return best;
    }

    /// <summary>The leader moves last. Null = a step would break a rule, or would not even the counts.</summary>
    private List<(PlannedStore, PlannedStore)>? StepsInto(
        IReadOnlyList<StoreId> group, PlannedStore[] targets, RegionView region, double mean)
    {
        var steps = new List<(PlannedStore, PlannedStore)>();
        RegionView after = region;
        foreach (PeerView peer in region.Peers.Where(peer => peer.Voter && !group.Contains(peer.Store))
            .OrderBy(peer => peer.Id == region.Leader))
        {
            if (plan.FindEligible(peer.Store) is not { } from || from.Peers <= mean)
            {
                return null;
            }

            PlannedStore? target = Array.Find(
                targets, to => from.Peers - to.Peers >= 2 && MayMove(after, from, to) && StaysApart(after, from, to));
            if (target is null)
            {
                return null;
            }

            steps.Add((from, target));
            after = after with { Peers = [.. after.Peers.Except([peer]), peer with { Store = target.Id }] };
        }

        return steps;
    }
}
