using Kv.Base;
using Kv.Placement.Balance;
using Kv.Placement.Cluster;
using Kv.Placement.Driver;
using Kv.Protocol.V1;

namespace Kv.Placement.Administration;

/// <summary>Checks how the cluster as it is would keep placement rules.</summary>
internal sealed class RulesReview(Leadership lead)
{
    private const int ExamplesMax = 5;

    /// <summary>A check of more regions would stop placement for too long.</summary>
    private const int RegionsMax = 20_000;

    public RulesCheck Check(Rules rules)
    {
        Dictionary<StoreId, StoreView> stores = lead.Stores.All.ToDictionary(
            static store => store.Id, store => Place(store, rules));
        var check = new RulesCheck { IsIncomplete = !lead.Liveness.CheckComplete() || lead.Regions.HasGap() };
        var plan = new PeerPlan(new ClusterView([.. stores.Values], []));
        var repair = new PeerRepair(plan, lead.Options.VotersPerRegion);
        foreach (RegionEntry region in lead.Regions.All.Take(RegionsMax))
        {
            Count(region, repair, stores, check);
        }

        check.Warnings.AddRange(Warn(rules, stores.Values));
        return check;
    }

    private StoreView Place(StoreEntry store, Rules rules)
    {
        StorePlace place = StorePlace.Of(store.Labels(), rules);
        return lead.Views.Of(store) with
        {
            Location = place.Location,
            Lacks = place.Lacks,
            LeadersPreferred = place.LeadersPreferred,
            Room = int.MaxValue,
        };
    }

    private void Count(
        RegionEntry region, PeerRepair repair, Dictionary<StoreId, StoreView> stores, RulesCheck check)
    {
        check.Regions++;
        RegionView view = lead.Views.Of(region);

        // During a move, a new learner and a voter that is being swapped out neither count nor are in the way.
        bool Stays(PeerView peer) => region.Descriptor.PeerOn(peer.Store)?.Role switch
        {
            PeerRole.Learner => view.Planned is null,
            PeerRole.LeavingVoter or PeerRole.DemotingVoter => false,
            _ => true,
        };

        view = view with { Peers = [.. view.Peers.Where(Stays)] };
        PeerFinding spread = repair.CheckSpread(view);
        Why? shared = spread.Why.Reason == Reason.PlaceShared ? spread.Why : null;
        Why? misplaced = view.Peers.Select(peer => stores.GetValueOrDefault(peer.Store))
            .FirstOrDefault(static store => store?.Lacks is not null) is { } unlabelled
            ? new Why(Reason.LabelMissing) { Store = unlabelled.Id, Name = unlabelled.Lacks }
            : null;
        check.SharedPlace += shared is null ? 0 : 1u;
        check.Unavoidable += spread.Blocked?.Reason == Reason.NoPlaceApart ? 1u : 0;
        check.Misplaced += misplaced is null ? 0 : 1u;
        check.LeadersElsewhere +=
            stores.GetValueOrDefault(region.LeaderStore) is { LeadersPreferred: false } ? 1u : 0;
        if ((misplaced ?? shared) is { } why && check.Examples.Count < ExamplesMax)
        {
            check.Examples.Add($"region {region.Descriptor.Id}: {why}");
        }
    }

    private IEnumerable<string> Warn(Rules rules, IReadOnlyCollection<StoreView> stores)
    {
        int voters = lead.Options.VotersPerRegion;
        int able = stores.Count(static store => store.Lacks is null);
        if (able < voters)
        {
            yield return $"{able} stores have all required labels, and {voters} voters need a store each";
        }

        for (int i = 0; i < rules.SpreadBy.Count; i++)
        {
            // A store without the label is a place of its own.
            string[] named = [.. stores.Select(store => store.Location[i]).OfType<string>()];
            int places = named.Distinct().Count() + stores.Count - named.Length;
            if (named.Length > 0 && places < voters)
            {
                yield return $"there are {places} places of '{rules.SpreadBy[i]}': "
                    + $"{voters} voters cannot all be in different ones";
            }
        }

        if (rules.LeadersPrefer.Count > 0 && !stores.Any(static store => store.LeadersPreferred))
        {
            yield return "no store has the labels that leaders prefer";
        }

        if (lead.Regions.HasGap())
        {
            yield return "some keys were not checked, because no store has reported their region";
        }
    }
}
