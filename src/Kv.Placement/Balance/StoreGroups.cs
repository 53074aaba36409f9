using Kv.Base;

namespace Kv.Placement.Balance;

/// <summary>
/// Disjoint groups of stores, inside which placement prefers to keep each region's voters (decision 0037). They are
/// derived from where the regions are, so nothing is recorded, and every driver finds the groups that exist.
/// </summary>
public sealed class StoreGroups
{
    public static readonly StoreGroups None = new([]);

    private readonly Dictionary<StoreId, IReadOnlyList<StoreId>> _byStore;

    private StoreGroups(IReadOnlyList<IReadOnlyList<StoreId>> groups)
    {
        All = groups;
        _byStore = groups.SelectMany(static group => group.Select(store => (store, group))).ToDictionary();
    }

    /// <summary>Empty if the stores are too few for two groups.</summary>
    public IReadOnlyList<IReadOnlyList<StoreId>> All { get; }

    /// <param name="stores">Those that may keep peers.</param>
    /// <param name="voterSets">The stores of each region's voters.</param>
    /// <param name="size">Voters per region. The last group also takes the stores that are left over.</param>
    public static StoreGroups Derive(IEnumerable<StoreView> stores, IEnumerable<StoreId[]> voterSets, int size)
    {
        Dictionary<StoreId, StoreView> free = stores.ToDictionary(static store => store.Id);
        if (size < 2 || free.Count < 2 * size)
        {
            return None;
        }

        var groups = new List<List<StoreId>>();
        IEnumerable<StoreId[]> mostUsed = voterSets.Where(set => set.Length == size)
            .GroupBy(static set => string.Join(',', set.Order()))
            .OrderByDescending(static same => same.Count()).ThenBy(static same => same.Key, StringComparer.Ordinal)
            .Select(static same => same.First());
        foreach (StoreId[] set in mostUsed)
        {
            if (set.All(free.ContainsKey))
            {
                groups.Add([.. set.Order()]);
                Array.ForEach(set, store => free.Remove(store));
            }
        }

        while (free.Count >= size)
        {
            groups.Add(TakeFarApart(free, size));
        }

        groups[^1].AddRange(free.Keys.Order());
        return new StoreGroups(groups);
    }

    /// <summary>The store's group; empty = it has none.</summary>
    public IReadOnlyList<StoreId> Of(StoreId store) => _byStore.GetValueOrDefault(store) ?? [];

    /// <summary>The region's voters in the store's group, except the one on <paramref name="without"/>.</summary>
    public int VotersNear(RegionView region, StoreId store, StoreId without) =>
        _byStore.TryGetValue(store, out IReadOnlyList<StoreId>? group)
            ? region.Peers.Count(peer => peer.Voter && peer.Store != without && group.Contains(peer.Store))
            : 0;

    private static List<StoreId> TakeFarApart(Dictionary<StoreId, StoreView> free, int size)
    {
        var chosen = new List<StoreView>();
        while (chosen.Count < size)
        {
            StoreView next = free.Values.MinBy(store => (chosen.Sum(store.Nearness), store.Id))!;
            free.Remove(next.Id);
            chosen.Add(next);
        }

        return [.. chosen.Select(static store => store.Id)];
    }
}
