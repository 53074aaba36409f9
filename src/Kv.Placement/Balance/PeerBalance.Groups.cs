// Evens the counts by moving all voters of a region into one store group. Each of these moves goes from a store above
// the mean to one below it, so the groups cost no move that the even spread would not need.
using Kv.Base;

namespace Kv.Placement.Balance;

public sealed partial class PeerBalance
{
    public StoreGroups Groups { get; init; } = StoreGroups.None;

    /// <summary>Null = no region can move as a whole; false = one can, when its stores have room.</summary>
    private bool? MoveIntoGroup()
    {
        if (Groups.All.Count == 0 || _byCount.Count == 0)
        {
            return null;
        }

        _byCount.Sort(Candidate.ByCount);
        double mean = _byCount.Average(static place => place.Peers);
        bool? moved = null;
        foreach (IReadOnlyList<StoreId> group in _byCount.Select(place => Groups.Of(place.Store.Id)).Distinct())
        {
            Candidate[] targets = [.. _byCount.Where(to => to.Takes && to.Peers < mean && group.Contains(to.Store.Id))];
            if (targets.Length == 0 || FindGroupMove(group, targets, mean) is not (RegionView region, var steps))
            {
                continue;
            }

            if (steps.TrueForAll(static step => step.From.Room > 0 && step.To.Room > 0))
            {
                PeerMove[] moves = [.. steps.Select(step => CountMove(region, step.From, step.To))];
                Decide(moves[0] with { Further = moves[1..] }, region);
                return true;
            }

            _waits = true;
            moved = false;
        }

        return moved;
    }

    /// <summary>Of the fullest store outside the group that has room, the region that needs the fewest steps.</summary>
    private (RegionView, List<(Candidate From, Candidate To)>)? FindGroupMove(
        IReadOnlyList<StoreId> group, Candidate[] targets, double mean)
    {
        Candidate? fullest = _byCount
            .Where(from => from.Peers > mean && from.Peers - targets[0].Peers >= 2 && !group.Contains(from.Store.Id))
            .MaxBy(static from => (from.Room > 0, from.Peers));
        if (fullest is null)
        {
            return null;
        }

        (RegionView Region, List<(Candidate, Candidate)> Steps)? best = null;
        foreach (RegionView region in _view.HeldBy(fullest.Store.Id).Take(CandidatesMax))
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
    private List<(Candidate, Candidate)>? StepsInto(
        IReadOnlyList<StoreId> group, Candidate[] targets, RegionView region, double mean)
    {
        var steps = new List<(Candidate, Candidate)>();
        RegionView after = region;
        foreach (PeerView peer in region.Peers.Where(peer => peer.Voter && !group.Contains(peer.Store))
            .OrderBy(peer => peer.Id == region.Leader))
        {
            if (!_places.TryGetValue(peer.Store, out Candidate? from) || from.Peers <= mean)
            {
                return null;
            }

            Candidate? target = Array.Find(
                targets, to => from.Peers - to.Peers >= 2 && MayMove(after, to) && StaysApart(after, from, to));
            if (target is null)
            {
                return null;
            }

            steps.Add((from, target));
            after = after with { Peers = [.. after.Peers.Except([peer]), peer with { Store = target.Store.Id }] };
        }

        return steps;
    }
}
