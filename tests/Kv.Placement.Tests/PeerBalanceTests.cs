using Kv.Base;
using Kv.Placement.Balance;
using Kv.Protocol;

namespace Kv.Placement.Tests;

public class PeerBalanceTests
{
    private const int VotersWanted = 3;

    [Theory]
    [InlineData(3, 5, 200, 240)]
    [InlineData(3, 4, 100, 75)]
    [InlineData(3, 3, 50, 0)]
    [InlineData(5, 6, 60, 30)]
    public void NewStores_GetTheirShare_WithTheFewestMoves(int before, int after, int regions, int moves)
    {
        var cluster = new Cluster(before, regions) { StoreCount = after };
        int decided = cluster.Settle(movesPerRound: 16);
        Assert.Equal(moves, decided);
        Assert.InRange(cluster.Spread(), 0, 1);
    }

    [Fact]
    public void DrainedStore_GivesUpEveryPeer_AndGetsNone()
    {
        var cluster = new Cluster(4, 80) { Draining = { 2 } };
        int peers = cluster.CountOn(2);
        Assert.Equal(peers, cluster.Settle(movesPerRound: 8));
        Assert.Equal(0, cluster.CountOn(2));
        Assert.All(cluster.Moves, static move => Assert.Equal("store 2 is being drained", move.Reason));
    }

    [Fact]
    public void StoreThatIsDown_IsReplaced_AndOneThatIsOnlySilentIsNot()
    {
        var cluster = new Cluster(5, 50) { Silent = { 1 } };
        Assert.DoesNotContain(cluster.Decide(), static move => move.From.Value == 1);
        cluster.Down.Add(1);
        cluster.Settle(movesPerRound: 8);
        Assert.Equal(0, cluster.CountOn(1));
        Assert.All(cluster.Regions, static stores => Assert.Equal(VotersWanted, stores.Count));
    }

    [Fact]
    public void DeadPeer_IsReplacedBeforeOneThatOnlyHasToLeave_AndSurplusCostsTheSilentOneFirst()
    {
        var cluster = new Cluster(6, 1) { Draining = { 1 }, Silent = { 2 }, Down = { 2 } };
        Assert.Equal(2UL, Assert.Single(cluster.Decide()).From.Value);

        cluster = new Cluster(6, 1) { Silent = { 3 } };
        cluster.Regions[0].UnionWith([1, 2, 3, 4]);
        Assert.Equal(3UL, Assert.Single(cluster.Decide()).From.Value);
    }

    [Fact]
    public void PeerOnAStoreThatNobodyKnows_IsReplaced()
    {
        var cluster = new Cluster(4, 1) { StoreCount = 4 };
        cluster.Regions[0].Remove(3);
        cluster.Regions[0].Add(9);
        Assert.Equal(9UL, Assert.Single(cluster.Decide()).From.Value);
    }

    [Fact]
    public void NoStoreToGoTo_PeersStayWhereTheyAre()
    {
        var cluster = new Cluster(3, 10) { Draining = { 3 } };
        Assert.Empty(cluster.Decide());
    }

    [Fact]
    public void TooFewOrTooManyVoters_AreMadeGood_AndTheLeadersPeerStays()
    {
        var cluster = new Cluster(5, 2);
        cluster.Regions[0].Remove(cluster.Regions[0].Last());
        cluster.Regions[1].Clear();
        cluster.Regions[1].UnionWith([1, 2, 3, 4, 5]);
        cluster.Settle(movesPerRound: 8);
        Assert.All(cluster.Regions, static stores => Assert.Equal(VotersWanted, stores.Count));
        Assert.Contains(1UL, cluster.Regions[1]);
        Assert.Contains(cluster.Moves, static move => move.Reason == "it has 2 of 3 voters");
        Assert.Contains(cluster.Moves, static move => move.Reason == "it has 5 voters, 3 are wanted");
    }

    [Fact]
    public void AnyCluster_ComesToRest_WithinOne()
    {
        const ulong Seed = 20261217;
        var random = new DeterministicRandom(Seed);
        for (int run = 0; run < 100; run++)
        {
            int before = random.Next(3, 8);
            var cluster = new Cluster(before, random.Next(1, 60)) { StoreCount = before + random.Next(4) };
            if (cluster.StoreCount > 4 && random.Chance(0.5))
            {
                cluster.Draining.Add((ulong)random.Next(1, cluster.StoreCount));
            }

            cluster.Settle(random.Next(1, 20));
            Assert.True(cluster.Spread() <= 1, $"seed {Seed} run {run}: {cluster.Spread()}");
        }
    }

    /// <summary>Regions with a peer on each of these stores, led by the lowest.</summary>
    private sealed class Cluster
    {
        public Cluster(int stores, int regions)
        {
            StoreCount = stores;
            for (int i = 0; i < regions; i++)
            {
                Regions.Add([.. Enumerable.Range(0, VotersWanted).Select(n => (ulong)(((i + n) % stores) + 1))]);
            }
        }

        public int StoreCount { get; init; }

        public List<SortedSet<ulong>> Regions { get; } = [];

        public HashSet<ulong> Draining { get; } = [];

        public HashSet<ulong> Silent { get; } = [];

        public HashSet<ulong> Down { get; } = [];

        public List<PeerMove> Moves { get; } = [];

        public IReadOnlyList<PeerMove> Decide(int movesMax = int.MaxValue)
        {
            var view = new ClusterView(
                [
                    .. Enumerable.Range(1, StoreCount).Select(id => (ulong)id).Select(id => new StoreView(
                        new StoreId(id), Up: !Silent.Contains(id), Stopping: false)
                    {
                        Draining = Draining.Contains(id),
                        Down = Down.Contains(id),
                    }),
                ],
                [.. Regions.Select((stores, i) => View((ulong)i + 10, stores))]);
            var plan = new PeerPlan(view);
            foreach (RegionView region in view.Regions.TakeWhile(_ => plan.Decided.Count < movesMax))
            {
                new PeerRepair(plan, VotersWanted).Check(region);
            }

            new PeerBalance(plan).Even(movesMax - plan.Decided.Count);
            return plan.Decided;
        }

        /// <summary>Until nothing is decided any more; how many moves that took.</summary>
        public int Settle(int movesPerRound)
        {
            int rounds = 0;
            while (Decide(movesPerRound) is { Count: > 0 } decided)
            {
                Assert.InRange(decided.Count, 1, movesPerRound);
                foreach (PeerMove move in decided)
                {
                    SortedSet<ulong> stores = Regions[(int)move.Region.Value - 10];
                    Assert.True(move.To.IsNone || stores.Add(move.To.Value), $"{move}");
                    Assert.True(move.From.IsNone || stores.Remove(move.From.Value), $"{move}");
                    Moves.Add(move);
                }

                Assert.True(++rounds < 10_000, "it never comes to rest");
            }

            return Moves.Count;
        }

        public int CountOn(ulong store) => Regions.Count(stores => stores.Contains(store));

        public int Spread()
        {
            int[] counts =
            [
                .. Enumerable.Range(1, StoreCount).Select(static id => (ulong)id)
                    .Where(id => !Draining.Contains(id) && !Silent.Contains(id)).Select(CountOn),
            ];
            return counts.Max() - counts.Min();
        }

        private static RegionView View(ulong id, SortedSet<ulong> stores) => new(
            new RegionId(id),
            new Epoch(1, 1),
            new PeerId((id * 100) + stores.Min),
            default,
            Resting: false,
            [
                .. stores.Select(store => new PeerView(
                    new PeerId((id * 100) + store), new StoreId(store), Voter: true, UpToDate: true)),
            ]);
    }
}
