using Kv.Base;
using Kv.Placement.Driver;
using Kv.Protocol;

namespace Kv.Placement.Cluster;

/// <summary>The state of the links between stores, from what each store reports about the others.</summary>
internal sealed class StoreLinks(StoreTable stores, Liveness liveness, DriverContext driver)
{
    /// <summary>By then every store has noticed a store that died, and has reported that.</summary>
    private const int NoticedMs = StoreTimes.SilenceMs + StoreTimes.ReportMs;

    /// <summary>Whether placement does not hear the store, but another store does.</summary>
    public bool IsCutFromPlacement(StoreEntry store) => !store.IsGivenUp && !liveness.IsUp(store)
        && Reporting.Any(other => other.Load!.HeardStores.Contains(store.Id.Value)
            && liveness.SilentMs(store) - driver.Now.MsSince(other.LastSign) >= NoticedMs);

    /// <summary>The stores that placement hears, and this store does not or is not heard by.</summary>
    public IReadOnlyList<StoreId> CutFrom(StoreEntry store) => !IsReporting(store)
        ? []
        : [.. Reporting.Where(other => Misses(store, other) || Misses(other, store)).Select(static one => one.Id)];

    public LinkCounts CountLinks(StoreEntry store) => LinkCounts.Of(
        stores.All.Where(other => other != store),
        liveness.IsUp,
        other => IsUnstable(store, other) || IsUnstable(other, store));

    /// <summary>
    /// Whether the region's voter on this store reaches too few voters to be elected. A transfer to it would only
    /// depose the leader. Of three voters, the leader's own vote is enough.
    /// </summary>
    public bool LacksQuorum(RegionDescriptor region, StoreId id)
    {
        if (region.Peers.Count <= 3 || !stores.TryFind(id, out StoreEntry? store) || !IsReporting(store))
        {
            return false;
        }

        return !region.HasQuorum(voter => !stores.TryFind(voter.Store, out StoreEntry? other)
            || !(Misses(store, other) || (IsReporting(other) && Misses(other, store))));
    }

    private IEnumerable<StoreEntry> Reporting => stores.All.Where(IsReporting);

    private bool IsReporting(StoreEntry store) => store.Load is not null && liveness.IsUp(store);

    private static bool Misses(StoreEntry store, StoreEntry other) => store.Load!.SilentStores.Contains(other.Id.Value);

    private bool IsUnstable(StoreEntry store, StoreEntry other) =>
        store.Load?.UnstableStores.Contains(other.Id.Value) == true && IsReporting(store);
}
