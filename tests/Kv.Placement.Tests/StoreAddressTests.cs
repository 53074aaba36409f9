using Kv.Base;
using Kv.Protocol.V1;

namespace Kv.Placement.Tests;

/// <summary>
/// Who a store is stands in its folder, not in its address: stores move, and empty ones take the place of others.
/// </summary>
public class StoreAddressTests
{
    private const string ThirdAddress = "10.0.0.3:7401";
    private const string FreeAddress = "10.0.0.33:7401";

    [Fact]
    public void WipedStore_JoinsAtItsAddressAsANewOne_AndAllRegionsAreWholeAgain()
    {
        ObedientWorld world = World();
        world.Kill(3);
        ulong fresh = Join(world, attempt: 7);
        Assert.True(fresh > 3);
        Assert.Equal(fresh, Join(world, attempt: 7));
        world.Run(20);
        AssertWholeOn(world, 1, 2, fresh);
        Assert.Contains("store-replaced", world.World.Operators(ended: true).Select(static one => one.ReasonName));
    }

    [Fact]
    public void AddressOfAStoreThatIsHeard_IsWaitedFor_AndToldWhose()
    {
        ObedientWorld world = World();
        Assert.Equal(
            "address 10.0.0.3:7401 is that of store 3, which was heard a moment ago; a new store replaces it as soon "
                + "as it is unreachable",
            world.Join(ThirdAddress, attempt: 7).NotReady);
        world.Run(20);
        Assert.Equal(StoreState.Up, Status(world, 3)!.State);
        Assert.Equal(3, world.PeersOn(3));
    }

    /// <summary>Otherwise a replacement that reports before the next round is ready without a replica.</summary>
    [Fact]
    public void StoreThatARecoveryHasLost_CountsAsLost_BeforeARoundRecordsIt()
    {
        ObedientWorld world = World();
        world.Kill(3);
        world.World.Lost.Add(3);
        world.World.Sent.Clear();

        world.World.Report(1, static _ => { }, []);

        Assert.Equal(3u, world.World.Sent.First(static sent => sent.Orders.ReportAcknowledged != 0).Orders.VotersMin);
    }

    [Fact]
    public void ReplacedStore_IsShownAsSuch_ByEveryDriver()
    {
        ObedientWorld world = World(new PlacementOptions { PeerMovesOpenMax = 0 });
        world.Kill(3);
        Join(world, attempt: 7);
        for (ulong term = 8; term < 10; term++)
        {
            Assert.Equal(["replaced", "down"], Status(world, 3)!.Troubles);
            IList<Explanation> reasons = world.Explain(new ExplainRequest { StoreId = 3 }).Explanations;
            Assert.Equal(("repair-blocked", true), (reasons[0].Reason, reasons[0].Blocks));
            Explanation why = reasons[1];
            Assert.Equal(
                ("store-replaced",
                    "store 3 counts as lost: a new store with an empty directory is at its address", false),
                (why.Reason, why.Text, why.Blocks));
            Assert.Single(
                world.Explain(new ExplainRequest { RegionId = 10 }).Explanations,
                static one => one.Reason == "store-replaced");
            world.Start(term);
        }
    }

    /// <summary>Its folder was not lost: the new store was started by mistake, or on another machine.</summary>
    [Theory]
    [InlineData(FreeAddress, true)]
    [InlineData(ThirdAddress, true)]
    [InlineData(ThirdAddress, false)]
    public void ReplacedStoreThatComesBack_IsHeardAsItself_WhereNoOtherAnswers(string address, bool isBack)
    {
        ObedientWorld world = World(new PlacementOptions { PeerMovesOpenMax = 0 });
        world.Kill(3);
        ulong fresh = Join(world, attempt: 7);
        world.Tell();
        if (isBack && address == ThirdAddress)
        {
            world.Kill(fresh);
        }

        // Its first report makes placement give up the store at its address, and its second is heard.
        Restart(world, 3, address);
        world.Run(2);
        Assert.Equal(isBack && address == ThirdAddress, Status(world, fresh)!.Troubles.Contains("replaced"));
        for (ulong term = 8; term < 10; term++)
        {
            StoreStatus old = Status(world, 3)!;
            Assert.Equal(isBack ? StoreState.Up : StoreState.Silent, old.State);
            Assert.Equal(isBack ? [] : ["replaced", "down"], old.Troubles);
            Assert.Equal(address, old.Store.PeerAddress);
            world.Start(term).Run(1);
        }
    }

    [Fact]
    public void WordFromBeforeTheLoss_BringsNoStoreBack()
    {
        ObedientWorld world = World();
        world.Kill(3);
        Join(world, attempt: 7);
        world.World.Report(3, full: false, stopping: false);
        Assert.Contains("replaced", Status(world, 3)!.Troubles);
    }

    [Fact]
    public void LossThatWasNotRecorded_ReplacesNobody()
    {
        ObedientWorld world = World();
        world.Kill(3);
        world.World.ProposalsFail = true;
        Assert.Contains("not known whether", world.Join(ThirdAddress, 7).NotReady, StringComparison.Ordinal);
        Assert.Contains("being recorded", world.Join(ThirdAddress, 7).NotReady, StringComparison.Ordinal);
        world.World.ProposalsFail = false;
        world.Run(2);
        Assert.Empty(Status(world, 3)!.Troubles);
        Assert.Empty(Status(world.Start(term: 9), 3)!.Troubles);
        world.Kill(3);
        Assert.True(Join(world, attempt: 7) > 3);
    }

    /// <summary>
    /// With one more store away nobody can change the region. The replaced one cannot help; the other one can.
    /// </summary>
    [Fact]
    public void RegionThatNeedsTheLostVote_SaysSo_AndIsWholeWhenTheOtherStoreIsBack()
    {
        ObedientWorld world = World();
        world.Kill(3);
        ulong fresh = Join(world, attempt: 7);
        world.Kill(2);
        world.OrdersAreLost = true;
        world.Run(5);
        Assert.Equal(0, world.PeersOn(fresh));
        Explanation why = world.Explain(new ExplainRequest { RegionId = 10 }).Explanations[0];
        Assert.Equal(("majority-lost", true), (why.Reason, why.Blocks));
        Assert.NotNull(Status(world, 3));

        world.OrdersAreLost = false;
        Restart(world, 2, "10.0.0.2:7401");
        world.Run(20);
        AssertWholeOn(world, 1, 2, fresh);
    }

    [Fact]
    public void ReplacedStore_LeavesTheListWhenNothingIsLeftOfIt_AndNotBeforeItIsDown()
    {
        ObedientWorld world = World(new PlacementOptions { StoreDownMs = 60_000 });
        world.Kill(3);
        Join(world, attempt: 7);
        world.Run(50);
        Assert.Equal(0, world.PeersOn(3));
        Assert.NotNull(Status(world, 3));
        world.Run(15);
        Assert.Null(Status(world, 3));

        // Whoever comes back after all is told so.
        Assert.Contains(world.World.Sent, static sent =>
            sent.Orders.Stores.Any(static store => store is { Id: 3, Incarnation: ulong.MaxValue }));
        Assert.Null(Status(world.Start(term: 9), 3));
    }

    [Fact]
    public void ReplacedStore_StaysOnTheList_WhileARegionHasAPeerThere()
    {
        ObedientWorld world = World(new PlacementOptions { StoreDownMs = 20_000, PeerMovesOpenMax = 0 });
        world.Kill(3);
        Join(world, attempt: 7);
        world.Run(60);
        Assert.Equal(3, world.PeersOn(3));
        Assert.NotNull(Status(world, 3));
    }

    [Fact]
    public void StoreThatMoved_IsItself_AndEverybodyIsToldWhere()
    {
        ObedientWorld world = World();
        world.Kill(3);
        Restart(world, 3, FreeAddress);
        world.Tell();
        world.World.Sent.Clear();
        world.Tell();
        foreach (ulong other in (ulong[])[1, 2])
        {
            Assert.Contains(world.World.Sent, sent => sent.Store.Value == other
                && sent.Orders.Stores.Any(static one => one is { Id: 3, PeerAddress: FreeAddress, Incarnation: 2 }));
        }

        // The next driver knows it before it has heard the store.
        world[3].IsUp = false;
        world.Start(term: 9);
        Assert.Equal(FreeAddress, Status(world, 3)!.Store.PeerAddress);

        // The address it had is free, the one it has is not.
        Assert.True(Join(world, attempt: 7) > 3);
        Assert.Contains("is that of store 3", world.Join(FreeAddress, 8).NotReady, StringComparison.Ordinal);
        Assert.Equal(4, world.World.Status().Stores.Count);
        Assert.Equal(3, world.PeersOn(3));
    }

    /// <summary>What is recorded of a store at that moment must not hide where it went.</summary>
    [Fact]
    public void StoreThatMovesWhileSomethingOfItIsRecorded_IsFoundByTheNextDriver()
    {
        ObedientWorld world = World();
        world.World.ProposalsFail = true;
        Restart(world, 3, "10.0.0.32:7401");
        world.Tell();
        Restart(world, 3, FreeAddress);
        world.Tell();
        world.World.ProposalsFail = false;
        world.Run(3);
        world[3].IsUp = false;
        Assert.Equal(FreeAddress, Status(world.Start(term: 9), 3)!.Store.PeerAddress);
    }

    /// <summary>Three stores with a peer each of two regions and the system region.</summary>
    private static ObedientWorld World(PlacementOptions? options = null)
    {
        var world = new ObedientWorld(3, options);
        world.Add(1, 2, 3);
        world.Add(2, 1, 3);
        world.Cover().Start().Run(1);
        return world;
    }

    private static ulong Join(ObedientWorld world, ulong attempt)
    {
        JoinAnswer answer = world.Join(ThirdAddress, attempt);
        Assert.True(answer.Response is not null, $"{answer}");
        return answer.Response.StoreId;
    }

    private static void Restart(ObedientWorld world, ulong store, string address)
    {
        ulong incarnation = (Status(world, store)?.Store.Incarnation ?? 0) + 2;
        world[store].IsUp = true;
        world[store].Change = report =>
        {
            report.Incarnation = incarnation;
            report.Info = new StoreInfo { Id = store, PeerAddress = address, Incarnation = incarnation };
        };
        world.World.Driver.OnContact(new StoreId(store), silent: false);
        world.World.Run();
    }

    private static StoreStatus? Status(ObedientWorld world, ulong store) =>
        world.World.Status().Stores.SingleOrDefault(one => one.Store.Id == store);

    private static void AssertWholeOn(ObedientWorld world, params ulong[] stores) => Assert.All(
        world.Regions,
        region => Assert.Equal(
            stores.Select(static store => (store, PeerRole.Voter)),
            region.Region.Peers.Select(static peer => (peer.StoreId, peer.Role)).Order()));
}
