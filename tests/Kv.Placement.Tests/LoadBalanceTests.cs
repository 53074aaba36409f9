using Kv.Base;
using Kv.Placement.Balance;
using Kv.Protocol;

namespace Kv.Placement.Tests;

public class LoadBalanceTests
{
    private const int Stores = 5;

    /// <summary>Keys asked for by rank, as people ask for things, hashed over regions of one size.</summary>
    [Theory]
    [InlineData(50)]
    [InlineData(200)]
    public void SkewedLoad_EndsBelowItsBound_AndLeadersStayEven(int regions)
    {
        const ulong Seed = 99;
        var random = new DeterministicRandom(Seed);
        long[] load = new long[regions];
        for (int rank = 1; rank <= 10_000; rank++)
        {
            load[random.Next(regions)] += (long)(40_000 / Math.Pow(rank, 0.99) / 9.8);
        }

        int[] leader = [.. Enumerable.Range(0, regions).Select(static region => region % Stores)];
        int rounds = 0;
        while (Decide(View(load, leader)).Transfers is { Count: > 0 } transfers)
        {
            foreach (LeaderTransfer transfer in transfers)
            {
                Assert.Equal((ulong)leader[transfer.Region.Value - 10] + 1, transfer.From.Value);
                leader[transfer.Region.Value - 10] = (int)transfer.To.Value - 1;
            }

            Assert.True(++rounds <= 20, "60 s are 20 rounds");
        }

        long[] sums = new long[Stores];
        for (int i = 0; i < regions; i++)
        {
            sums[leader[i]] += load[i];
        }

        Assert.True(sums.Max() < 1.3 * sums.Average(), string.Join(' ', sums));
        int[] counts = [.. Enumerable.Range(0, Stores).Select(store => leader.Count(one => one == store))];
        Assert.InRange(counts.Max() - counts.Min(), 0, 1);
    }

    [Fact]
    public void RegionTooBusyForAnyStore_IsSplit_AndSmallDifferencesAreLeftAlone()
    {
        LoadDecision decision = Decide(View([9_000, 10, 10, 10, 10], [0, 1, 2, 3, 4]));
        Assert.Empty(decision.Transfers);
        Assert.Empty(decision.Moves);
        Assert.Equal(10UL, decision.Split!.Value.Region.Value);
        Assert.Equal(Reason.TooHot, decision.Split.Value.Why.Reason);

        Assert.Same(LoadDecision.Nothing, Decide(View([400, 10, 10, 10, 10], [0, 1, 2, 3, 4])));
        Assert.Same(
            LoadDecision.Nothing, Decide(View([11_000, 10_000, 10_000, 10_000, 10_000], [0, 1, 2, 3, 4])));
    }

    [Fact]
    public void LeaderThatWasJustMovedForLoad_IsNotHandedRound()
    {
        long[] load = [3_000, 2_000, 1_000, 10, 10, 10, 10, 10];
        int[] leader = [0, 0, 0, 1, 2, 3, 4, 4];
        Assert.Equal(10UL, Decide(View(load, leader)).Transfers[0].Region.Value);
        Assert.Equal(11UL, Decide(View(load, leader, settles: 0)).Transfers[0].Region.Value);
    }

    private static LoadDecision Decide(IClusterView view) =>
        LoadBalance.Decide(view, new PeerBalance(new PeerPlan(view)), excessMin: 500, percentMax: 115);

    /// <summary>Every region has a peer on every store.</summary>
    private static ClusterView View(long[] load, int[] leader, int settles = -1) => new(
        [.. Enumerable.Range(1, Stores).Select(static id => new StoreView(new StoreId((ulong)id), true, false))],
        [
            .. load.Select((requests, i) => new RegionView(
                new RegionId((ulong)i + 10),
                new Epoch(1, 1),
                new PeerId(((ulong)i * 100) + (ulong)leader[i] + 1),
                default,
                Resting: false,
                [
                    .. Enumerable.Range(1, Stores).Select(store => new PeerView(
                        new PeerId(((ulong)i * 100) + (ulong)store), new StoreId((ulong)store), true, true)),
                ])
            {
                Requests = requests,
                LoadSettles = i == settles,
            }),
        ]);
}
