using Kv.Base;
using Kv.Placement.Balance;
using Kv.Placement.Cluster;
using Kv.Placement.Driver;

namespace Kv.Placement.Schedulers;

/// <summary>
/// Finds regions that have to be checked though nothing was reported of them: time has passed, or a store has changed.
/// </summary>
internal sealed class Patrol(Leadership lead)
{
    /// <summary>All regions when the lap began.</summary>
    private readonly List<RegionId> _lap = [];

    private int _at;

    /// <summary>Has the next regions of the lap checked, so that each has its turn within the patrol time.</summary>
    public void Walk()
    {
        if (_at >= _lap.Count)
        {
            _lap.Clear();
            _lap.AddRange(lead.Regions.All.Select(static region => region.Descriptor.Id));
            _at = 0;
            lead.Rounds.NoteNews();
        }

        long turn = Math.Min(
            1 + ((long)_lap.Count * lead.Options.ScheduleIntervalMs / lead.Options.PatrolMs),
            lead.Options.ChecksPerRoundMax / 2);
        for (long i = 0; i < turn && _at < _lap.Count; i++)
        {
            if (lead.Regions.Find(_lap[_at++]) is { } region)
            {
                lead.Rounds.CheckSoon(region.Descriptor.Id);
                lead.Schedulers.NoteRange(region);
            }
        }
    }

    /// <summary>Takes the stores as they are for this round, and has the regions of changed ones checked.</summary>
    public void SeeStores()
    {
        CountLinks();
        IReadOnlyList<StoreView> before = lead.Views.StoresSeen;
        List<StoreView> stores = [.. lead.Stores.All.Select(lead.Views.Of)];
        lead.Views.See(stores);
        foreach ((StoreEntry store, StoreView view) in lead.Stores.All.Zip(stores).Where(static one => one.Second.Up))
        {
            store.Capacity.Note(view.Space.CapacityBytes, lead.Now, lead.Options.PatrolMs);
        }

        if (stores.Select(Outline).SequenceEqual(before.Select(Outline)))
        {
            return;
        }

        Dictionary<StoreId, StoreView> known = before.ToDictionary(static store => store.Id);
        foreach (StoreView store in stores)
        {
            StoreView? old = known.GetValueOrDefault(store.Id);
            if (store.WhyNoPeers != old?.WhyNoPeers || store.Location != (old?.Location ?? store.Location)
                || (store.Health.IsFull && old?.Health.IsFull != true))
            {
                foreach (RegionEntry region in lead.Regions.HoldingOf(store.Id).Held)
                {
                    lead.Rounds.CheckSoon(region.Descriptor.Id);
                }
            }
        }

        lead.Schedulers.RepairPeers.CheckBlockedSoon();
        lead.Rounds.NoteNews();
    }

    private void CountLinks()
    {
        foreach (StoreEntry store in lead.Stores.All)
        {
            bool wasBad = lead.Views.HealthOf(store).HasBadNetwork;
            store.Links = lead.Links.CountLinks(store);
            if (lead.Views.HealthOf(store).HasBadNetwork != wasBad)
            {
                lead.Log($"store {store.Id}: its links {(wasBad ? "are stable" : "lose packets or flap")}");
            }
        }
    }

    /// <summary>Leaves out what changes all the time. Space counts in whole percents.</summary>
    private static (StoreView, int) Outline(StoreView store) =>
        (store with { Room = 0, FreeBytes = 0, Space = default }, store.Space.Percent);
}
