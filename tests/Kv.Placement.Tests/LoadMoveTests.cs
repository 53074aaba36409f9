using Kv.Base;
using Kv.Placement.Balance;
using Kv.Protocol;

namespace Kv.Placement.Tests;

/// <summary>Peers that move because all stores that could lead their region are busy.</summary>
public class LoadMoveTests
{
    private static readonly StoreHealth Low = new() { IsLowOnSpace = true };

    private const ulong Busy = 3_000;

    /// <summary>An import of a few seconds leaves the region whole.</summary>
    [Theory]
    [InlineData(6, false)]
    [InlineData(16, true)]
    public void HotRegion_IsSplitWhenItStaysHot(int seconds, bool isSplit)
    {
        var world = new ObedientWorld(3);
        world.Add(1, 2, 3).RequestsPerSecond = 9_000;
        world.Start().Run(seconds);
        world.Region(10).RequestsPerSecond = 0;
        world.Run(20);
        Assert.Equal(isSplit, world.World.Operators().Concat(world.World.Operators(ended: true)).Any(
            static one => one.Kind == "split"));
    }

    /// <summary>
    /// Until nothing is left to do: each move is followed by the leader and takes an eighth of the excess away, peers
    /// stay as even and as far apart as they were, and none comes back.
    /// </summary>
    [Theory]
    [InlineData(5, 1)]
    [InlineData(6, 3)]
    [InlineData(12, 3)]
    [InlineData(30, 1)]
    [Sweep(QuickRows = 1)]
    public void AnyLoad_ComesToRest_AndNoPeerComesBack(int stores, int racks)
    {
        int moves = 0;
        for (ulong seed = 1; seed <= 50; seed++)
        {
            var table = new Table(stores, racks, new DeterministicRandom(seed));
            int uneven = table.Unevenness;
            var left = new HashSet<(RegionId, StoreId)>();
            for (int round = 0; table.Decide() is { } decision && decision.Transfers.Count + decision.Moves.Count > 0;
                round++)
            {
                Assert.True(round < 500, $"seed {seed}: no rest");
                table.Apply(decision.Transfers);
                if (decision.Moves.Count == 0)
                {
                    continue;
                }

                moves++;
                PeerMove first = decision.Moves[0];
                foreach (PeerMove move in decision.Moves)
                {
                    Assert.DoesNotContain((move.Region, move.To), left);
                    left.Add((move.Region, move.From));
                    table.Apply(move);
                }

                Assert.True(table.Unevenness <= Math.Max(1, uneven), $"seed {seed}: peers are less even");
                Assert.Equal(0, table.Shared);
                long before = table.Most;
                long mean = table.Mean;
                LeaderTransfer follows = table.Decide().Transfers[0];
                Assert.Equal((first.Region, first.To), (follows.Region, follows.To));
                table.Apply(table.Decide().Transfers);
                Assert.True(table.LoadOf(first.Why.Store) < before - ((before - mean) / 8), $"seed {seed}");
            }
        }

        Assert.InRange(moves, 10, 10_000);
    }

    [Fact]
    public void StoreWithoutRoom_OrThatShallHoldNothing_GetsNoPeer()
    {
        var table = new Table(5, racks: 1, new DeterministicRandom(1));
        table.Crowd();
        PeerMove[] moves = [.. table.Decide().Moves];
        Assert.Equal([(10UL, 4UL, 2UL), (16UL, 2UL, 4UL)], moves.Select(
            static move => (move.Region.Value, move.To.Value, move.From.Value)));
        Assert.All(moves, static move => Assert.Equal(
            "store 1 has 6000 requests per second, store 4 0, and no peer of region 10 to lead it", move.Reason));

        // With room for one alone, none goes back: so it comes from the fullest store.
        table.Change = static store => store.Id.Value == 4 ? store with { Room = 1 } : store;
        Assert.Equal(3UL, Assert.Single(table.Decide().Moves).From.Value);
        table.Change = static store => store.Id.Value == 4 ? store with { Room = 0 } : store;
        Assert.Equal(5UL, table.Decide().Moves[0].To.Value);
        table.Change = static store => store.Id.Value == 4 ? store with { Health = Low } : store;
        Assert.Equal(5UL, table.Decide().Moves[0].To.Value);
        table.Change = static store => store with { Room = 0 };
        Assert.Empty(table.Decide().Moves);
    }

    [Fact]
    public void Driver_MovesAPeerOnlyAfterAWhile_ThenItsLeaderFollows()
    {
        var world = new ObedientWorld(5);
        Crowd(world);
        world.Start().Run(25);
        Assert.Equal([1UL, 2, 3], StoresOf(10));
        Assert.Empty(world.World.Operators(ended: true));

        world.Run(25);
        Assert.Equal([1UL, 3, 4], StoresOf(10));
        Assert.Equal(4UL, ObedientWorld.LeaderStore(world.Region(10)));

        world.Run(300);
        Assert.Equal([1, 1, 1, 1, 2], Enumerable.Range(1, 5).Select(store => world.Regions.Count(region =>
            region.RequestsPerSecond > 0 && ObedientWorld.LeaderStore(region) == (ulong)store)).Order());
        Assert.Equal(3, world.World.Operators(ended: true).Count(static done => done.ReasonName == "load-stuck"));

        IEnumerable<ulong> StoresOf(ulong region) =>
            world.Region(region).Region.Peers.Select(static peer => peer.StoreId).Order();
    }

    /// <summary>
    /// Five stores with as many peers and leaders each; the busy regions lie on the first three, two led by each.
    /// </summary>
    internal static void Crowd(ObedientWorld world)
    {
        foreach (ulong[] stores in Crowded)
        {
            world.Add(stores).RequestsPerSecond = stores.Max() <= 3 ? Busy : 0;
        }
    }

    private static readonly ulong[][] Crowded =
    [
        [1, 2, 3], [1, 2, 3], [2, 3, 1], [2, 3, 1], [3, 1, 2], [3, 1, 2], [5, 4, 3], [5, 4, 3], [4, 5, 1], [4, 5, 2],
        [4, 5, 1], [1, 4, 5], [2, 4, 5], [3, 4, 5],
    ];

    /// <summary>Regions by their stores, the leader's first.</summary>
    private sealed class Table
    {
        private readonly int _stores;
        private readonly int _racks;
        private readonly List<(List<ulong> Stores, long Requests)> _regions = [];
        private readonly HashSet<RegionId> _settled = [];

        /// <summary>
        /// Peers and leaders lie evenly, no two peers in one rack; regions within one half of the stores are busy.
        /// </summary>
        public Table(int stores, int racks, DeterministicRandom random)
        {
            _stores = stores;
            _racks = racks;
            for (int i = 0; i < stores * 8; i++)
            {
                var region = new List<ulong>();
                while (region.Count < 3)
                {
                    region.Add(Enumerable.Range(1, stores).Select(static id => (ulong)id)
                        .Where(id => !region.Exists(other => racks == 1 ? other == id : RackOf(other) == RackOf(id)))
                        .OrderBy(id => _regions.Count(other => other.Stores.Contains(id)))
                        .ThenBy(_ => random.Next(1_000)).First());
                }

                region = [.. region.OrderBy(id => _regions.Count(other => other.Stores[0] == id))];
                bool isBusy = region.Max() <= (ulong)(stores + 1) / 2;
                _regions.Add((region, isBusy ? random.Next(500, 4_000) : random.Next(20)));
            }
        }

        public Func<StoreView, StoreView> Change { get; set; } = static store => store;

        public long Most => Loads.Max();

        public long Mean => Loads.Sum() / _stores;

        /// <summary>Peers of the fullest store beyond those of the emptiest.</summary>
        public int Unevenness => Counts.Max() - Counts.Min();

        /// <summary>Regions with two peers in one rack.</summary>
        public int Shared => _racks == 1 ? 0 : _regions.Count(
            region => region.Stores.DistinctBy(RackOf).Count() < 3);

        private IEnumerable<int> Counts => Enumerable.Range(1, _stores).Select(
            store => _regions.Count(region => region.Stores.Contains((ulong)store)));

        private IEnumerable<long> Loads => Enumerable.Range(1, _stores).Select(
            store => LoadOf(new StoreId((ulong)store)));

        public long LoadOf(StoreId store) =>
            _regions.Where(region => region.Stores[0] == store.Value).Sum(static region => region.Requests);

        public void Crowd()
        {
            _regions.Clear();
            _regions.AddRange(Crowded.Select(static stores =>
                (stores.ToList(), stores.Max() <= 3 ? (long)Busy : 0)));
        }

        public LoadDecision Decide()
        {
            ClusterView view = View();
            return LoadBalance.Decide(view, new PeerBalance(new PeerPlan(view)), excessMin: 500, percentMax: 115);
        }

        public void Apply(IEnumerable<LeaderTransfer> transfers)
        {
            foreach (LeaderTransfer transfer in transfers)
            {
                List<ulong> stores = StoresOf(transfer.Region);
                Assert.True(stores.Remove(transfer.To.Value));
                stores.Insert(0, transfer.To.Value);
            }
        }

        public void Apply(PeerMove move)
        {
            List<ulong> stores = StoresOf(move.Region);
            Assert.DoesNotContain(move.To.Value, stores);
            stores[stores.IndexOf(move.From.Value)] = move.To.Value;
            _settled.Add(move.Region);
        }

        private ulong RackOf(ulong store) => store % (ulong)_racks;

        private List<ulong> StoresOf(RegionId region) => _regions[(int)region.Value - 10].Stores;

        private ClusterView View() => new(
            [
                .. Enumerable.Range(1, _stores).Select(id => Change(new StoreView(new StoreId((ulong)id), true, false)
                {
                    Location = _racks == 1 ? [] : [$"{RackOf((ulong)id)}"],
                })),
            ],
            [
                .. _regions.Select((region, i) => new RegionView(
                    new RegionId((ulong)i + 10),
                    new Epoch(1, 1),
                    new PeerId(region.Stores[0]),
                    default,
                    Resting: false,
                    [
                        .. region.Stores.Order().Select(
                            static store => new PeerView(new PeerId(store), new StoreId(store), true, true)),
                    ])
                {
                    Requests = region.Requests,
                    PeersSettle = _settled.Contains(new RegionId((ulong)i + 10)),
                }),
            ]);
    }
}
