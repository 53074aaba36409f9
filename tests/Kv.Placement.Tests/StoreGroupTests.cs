using Kv.Base;
using Kv.Placement.Balance;
using Kv.Protocol;

namespace Kv.Placement.Tests;

public sealed class StoreGroupTests
{
    private readonly List<List<StoreId>> _regions = [];
    private bool _hasZones;

    private int SetCount => _regions.Select(stores => string.Join(',', stores.Order())).Distinct().Count();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void ThreeStores_GrownToNine_FormThreeGroups_WithTheFewestMoves(bool hasZones)
    {
        _hasZones = hasZones;
        Add(72, 1, 2, 3);

        Assert.Equal(144, Settle(Enumerable.Range(1, 9)));

        Assert.Equal(3, SetCount);
        Assert.All(_regions.SelectMany(stores => stores).CountBy(store => store), one => Assert.Equal(24, one.Value));
    }

    [Fact]
    public void NineFounders_EndInThreeGroups()
    {
        Add(72, [.. Enumerable.Range(1, 9)]);

        Settle(Enumerable.Range(1, 9));

        Assert.Equal(3, SetCount);
    }

    [Fact]
    public void EvenCluster_WithScatteredRegions_MovesNothing()
    {
        for (int i = 0; i < 9; i++)
        {
            Add(8, 1 + i, 1 + ((i + 1) % 9), 1 + ((i + 4) % 9));
        }

        Assert.Equal(0, Settle(Enumerable.Range(1, 9)));
    }

    [Fact]
    public void Replacement_TakesThePlaceOfALostStoreInItsGroup()
    {
        Add(72, 1, 2, 3);
        Settle(Enumerable.Range(1, 9));

        // Repairs use every store with room, and the even spread then brings 16 of the 24 to the replacement.
        Assert.Equal(24 + 16, Settle(Enumerable.Range(2, 9)));

        Assert.Equal(3, SetCount);
    }

    [Fact]
    public void ExplainStore_NamesItsGroup()
    {
        var world = new ObedientWorld(6);
        world.Add(1, 2, 3);
        world.Add(4, 5, 6);
        world.Cover().Start().Run(3);

        Assert.EndsWith(
            ", in the group of stores 4, 5, 6",
            world.Explain(new Protocol.V1.ExplainRequest { StoreId = 4 }).Subject,
            StringComparison.Ordinal);
    }

    private void Add(int count, params int[] stores) => _regions.AddRange(
        Enumerable.Range(0, count).Select(_ => stores.Select(store => new StoreId((ulong)store)).ToList()));

    /// <summary>Returns the number of peers that were created.</summary>
    private int Settle(IEnumerable<int> ids)
    {
        StoreView[] stores =
        [
            .. ids.Select(id => new StoreView(new StoreId((ulong)id), true, false)
            {
                Room = 8,
                Location = [_hasZones ? ZoneOf((ulong)id) : null],
            }),
        ];
        var groups = StoreGroups.Derive(stores, _regions.Select(one => one.ToArray()), 3);
        for (int created = 0; ;)
        {
            RegionView[] regions = [.. _regions.Select(ViewOf)];
            var plan = new PeerPlan(new ClusterView(stores, regions)) { Groups = groups };
            Array.ForEach(regions, region => new PeerRepair(plan, 3).Check(region));
            new PeerBalance(plan).Even(100);
            if (plan.Decided.Count == 0)
            {
                return created;
            }

            foreach (PeerMove step in plan.Decided.SelectMany(move => move.Further.Prepend(move)))
            {
                List<StoreId> region = _regions[(int)step.Region.Value - 2];
                region.Remove(step.From);
                region.AddRange(step.To.IsNone ? [] : [step.To]);
                created += step.To.IsNone ? 0 : 1;
                Assert.True(!_hasZones || region.DistinctBy(store => ZoneOf(store.Value)).Count() == 3);
            }
        }
    }

    private static string ZoneOf(ulong store) => $"{"abcccbbaa"[(int)store - 1]}";

    private static RegionView ViewOf(List<StoreId> stores, int index) => new(
        new RegionId((ulong)index + 2), Epoch.First, new PeerId(stores[index % stores.Count].Value), default, false,
        [.. stores.Select(store => new PeerView(new PeerId(store.Value), store, true, true))]);
}
