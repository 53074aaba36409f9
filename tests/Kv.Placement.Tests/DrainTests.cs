using Kv.Base;
using Kv.Protocol.Placement.V1;
using Kv.Protocol.V1;
using static Kv.Placement.Tests.DriverWorld;

namespace Kv.Placement.Tests;

public class DrainTests
{
    [Fact]
    public void DrainedStore_HasItsPeersMadeElsewhere_AndTheWishOutlivesTheDriver()
    {
        DriverWorld world = World(stores: 4);
        world.AdvanceMs(2_000);
        Assert.Empty(world.TakePeerChanges());

        (StoreStatus? Store, string? Refusal) result = Drain(world, store: 2);
        Assert.Null(result.Refusal);
        Assert.Equal((1u, ""), (result.Store!.Drain.PeersLeft, result.Store.Drain.Blocked));
        AssertMovesTo(world, store: 4);

        world.MoveTo(world.NewDriver(), term: 9);
        Report(world, stores: 4);
        world.AdvanceMs(2_000);
        AssertMovesTo(world, store: 4);

        Assert.Null(Drain(world, store: 2, undo: true).Store!.Drain);
        world.MoveTo(world.NewDriver(), term: 10);
        Report(world, stores: 4);
        world.AdvanceMs(2_000);
        Assert.Empty(world.TakePeerChanges());
    }

    [Fact]
    public void NowhereToGo_IsSaid_AndNothingMoves()
    {
        DriverWorld world = World(stores: 3);
        (StoreStatus? Store, string? Refusal) result = Drain(world, store: 2);
        Assert.Equal(
            "a region has 3 peers, each on a store of its own, and 2 other stores can hold peers now: add a store",
            result.Store!.Drain.Blocked);
        world.AdvanceMs(2_000);
        Assert.Empty(world.TakePeerChanges());
    }

    /// <summary>There is a place, but nothing brings the peer there.</summary>
    [Theory]
    [InlineData(
        "off", "nothing moves peers: the setting placement.peerMovesMax turns that off",
        "kvctl config set placement.peerMovesMax 8")]
    [InlineData(
        "paused", "nothing moves peers: repair-peers was paused by an administrator",
        "kvctl scheduler resume repair-peers")]
    [InlineData(
        "stuck",
        "none of their regions can change its peers, as region 10: 2 of its 3 voters are corrupt or on unreachable "
            + "stores: the region has no quorum",
        "start these stores again; if they are permanently lost (add --surely-off if their machines are off): "
            + "kvctl unsafe recover --failed-stores 2,3 --dry-run")]
    public void StuckDrain_SaysWhy_AndWhatToDo(string how, string blocked, string next)
    {
        DriverWorld world = World(stores: 6, new PlacementOptions { PeerMovesOpenMax = how == "off" ? 0 : 8 });
        if (how == "paused")
        {
            var pause = new PauseSchedulerRequest { Name = "repair-peers" };
            Assert.Null(world.Ask<PauseSchedulerResponse>((driver, done) => driver.Ask(pause, done)).Refusal);
        }
        else if (how == "stuck")
        {
            world.Driver.OnContact(new StoreId(2), silent: true);
            world.Driver.OnContact(new StoreId(3), silent: true);
        }

        Assert.Equal(blocked, Drain(world, store: 1).Store!.Drain.Blocked);
        Explanation why = world.Ask<ExplainResponse>(static (driver, done) =>
            driver.Ask(new ExplainRequest { StoreId = 1 }, done)).Value!.Explanations[0];
        Assert.Equal(("drain-blocked", true, next), (why.Reason, why.Blocks, why.Next));
    }

    [Fact]
    public void BytesLeft_AreThoseOfItsPeers()
    {
        var world = new ObedientWorld(4);
        world.Add(1, 2, 3).Bytes = 5_000;
        world.Add(2, 3, 4).Bytes = 700;
        world.Start();
        var request = new DrainStoreRequest { StoreId = 2 };
        StoreDrain drain = world.Ask<DrainStoreResponse>(
            (driver, done) => driver.Ask(request, done)).Value!.Store.Drain;
        Assert.Equal((2u, 5_700ul), (drain.PeersLeft, drain.BytesLeft));
    }

    [Fact]
    public void DryRun_SaysWhatThereIsToGo_AndWhetherItCould()
    {
        StoreDrain possible = Drain(World(stores: 4), store: 2, dryRun: true).Store!.Drain;
        Assert.Equal((1u, ""), (possible.PeersLeft, possible.Blocked));
        Assert.Contains(
            "add a store", Drain(World(stores: 3), store: 2, dryRun: true).Store!.Drain.Blocked,
            StringComparison.Ordinal);
    }

    [Fact]
    public void DryRunAndUnknownStore_ChangeNothing()
    {
        DriverWorld world = World(stores: 4);
        Drain(world, store: 2, dryRun: true);
        Assert.Null(Assert.Single(world.Status().Stores, static store => store.Store.Id == 2).Drain);
        Assert.Equal("store 9 is not known to placement", Drain(world, store: 9).Refusal);
        world.AdvanceMs(2_000);
        Assert.Empty(world.TakePeerChanges());
    }

    [Fact]
    public void WishThatWasNotRecorded_IsToldSo()
    {
        DriverWorld world = World(stores: 4);
        world.ProposalsFail = true;
        Assert.Contains("try again", Drain(world, store: 2).Refusal, StringComparison.Ordinal);
        world.AdvanceMs(2_000);
        Assert.Empty(world.TakePeerChanges());
    }

    [Fact]
    public void SilentStore_IsReplacedOnlyWhenItIsDown()
    {
        DriverWorld world = World(stores: 4, new PlacementOptions { StoreDownMs = 60_000 });
        for (int second = 0; second < 58; second++)
        {
            Tell(world, silent: 3);
        }

        Assert.Empty(world.TakePeerChanges());
        for (int second = 0; second < 5; second++)
        {
            Tell(world, silent: 3);
        }

        AssertMovesTo(world, store: 4);
    }

    private static DriverWorld World(int stores, PlacementOptions? options = null)
    {
        var world = new DriverWorld(stores, options);
        world.TakeOver(3);
        Report(world, stores);
        return world;
    }

    /// <summary>Region 10 has its peers on stores 1 to 3, and the first leads it.</summary>
    private static void Report(DriverWorld world, int stores)
    {
        for (ulong store = 1; store <= (ulong)stores; store++)
        {
            RegionReport[] regions = store <= 3 ? [Region(10, "", "", 1)] : [];
            world.Report(store, full: true, stopping: false, regions);
        }

        world.Sent.Clear();
    }

    private static void Tell(DriverWorld world, ulong silent)
    {
        world.AdvanceMs(1_000);
        foreach (ulong store in ((ulong[])[1, 2, 3, 4]).Where(store => store != silent))
        {
            world.Report(store, full: false, stopping: false);
        }
    }

    private static (StoreStatus? Store, string? Refusal) Drain(
        DriverWorld world, ulong store, bool undo = false, bool dryRun = false)
    {
        var request = new DrainStoreRequest { StoreId = store, Undo = undo, DryRun = dryRun };
        Answer<DrainStoreResponse> answer =
            world.Ask<DrainStoreResponse>((driver, done) => driver.Ask(request, done));
        return (answer.Value?.Store, answer.Refusal);
    }

    private static void AssertMovesTo(DriverWorld world, ulong store)
    {
        (StoreId leader, ChangePeersOrder order) = Assert.Single(world.TakePeerChanges());
        Assert.Equal(1UL, leader.Value);
        PeerStep step = Assert.Single(order.Steps);
        Assert.Equal((PeerStepKind.AddLearner, store), (step.Kind, step.Peer.StoreId));
    }
}
