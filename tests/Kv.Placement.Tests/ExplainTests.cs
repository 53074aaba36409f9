// Owns what people are told of what does not go on: it names the thing, and a next step that helps.
using Kv.Protocol.V1;

namespace Kv.Placement.Tests;

public class ExplainTests
{
    [Fact]
    public void LargeRegionThatCannotBeSplit_IsNamedByItsScheduler()
    {
        ObedientWorld world = Start(3, new PlacementOptions { SplitTimeoutMs = 1_000 }, static world =>
        {
            world.Add(1, 2, 3);
            world.Add(1, 2, 3).Bytes = 1UL << 30;
        });
        world.Run(4);
        Explanation found = Assert.Single(Explain(world, "split-regions"));
        Assert.StartsWith("region 11 is not split for now: ", found.Text, StringComparison.Ordinal);
        Assert.Equal(("kvctl hot keys 11", true), (found.Next, found.Blocks));
    }

    /// <summary>What all want of it may be a single key, and no split helps against that.</summary>
    [Fact]
    public void HotRegionThatCannotBeSplit_IsNamedByItsSchedulerAndByItself()
    {
        ObedientWorld world = Start(3, new PlacementOptions { SplitTimeoutMs = 1_000 }, static world =>
            world.Add(1, 2, 3).RequestsPerSecond = 9_000);
        Assert.Equal(
            "region 10 has 9000 requests per second, too many for any one store: 3000 are even",
            Assert.Single(Explain(world, "balance-load")).Text);

        world.Run(20);
        Assert.Equal("not-split-now", Assert.Single(Explain(world, "balance-load")).Reason);
        Assert.Equal(
            ["not-split-now", "peers-in-place", "takes-most-requests", "too-hot"],
            world.Explain(new ExplainRequest { RegionId = 10 }).Explanations.Select(static one => one.Reason).Order());
    }

    [Fact]
    public void RefusedOrderThatIsStillTried_SaysWhatWasRefused()
    {
        ObedientWorld world = Start(4, null, static world => world.Add(1, 2, 3));
        world.OrdersAreLost = true;
        Assert.Null(world.Ask<DrainStoreResponse>((driver, done) => driver.Ask(
            new DrainStoreRequest { StoreId = 2 }, done)).Refusal);
        world.World.Refuse(1, Assert.Single(world.World.Operators()).Id, "its disk is full");
        Explanation found = world.Explain(new ExplainRequest { RegionId = 10 }).Explanations.Single(
            static one => one.Reason == "being-changed");
        Assert.EndsWith("; still tried, for store 1 rejected: its disk is full", found.Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0, "wait, or allow more at a time: kvctl config set placement.peerMovesMax 2")]
    [InlineData(1, "wait, or allow more at a time: kvctl store limit --store 4 --peer-moves 2")]
    public void StoresThatMoveAsMuchAsTheyMay_TheLimitThatHoldsIsNamed(uint own, string next)
    {
        ObedientWorld world = Start(4, new PlacementOptions { PeerMovesOpenMax = own == 0 ? 1 : 4 }, static world =>
        {
            for (int i = 0; i < 12; i++)
            {
                world.Add(1, 2, 3);
            }
        });
        world.OrdersAreLost = true;
        Assert.Null(world.Ask<ChangeStoreResponse>((driver, done) => driver.Ask(
            new ChangeStoreRequest { StoreId = 4, PeerMovesMax = own }, done)).Refusal);
        Assert.Null(world.Ask<DrainStoreResponse>((driver, done) => driver.Ask(
            new DrainStoreRequest { StoreId = 1 }, done)).Refusal);
        world.Run(2);
        Assert.Contains(next, world.Regions.SelectMany(region => world.Explain(
            new ExplainRequest { RegionId = region.Region.Id }).Explanations).Select(static one => one.Next));
    }

    [Fact]
    public void StoreThatLacksOnlyALabel_IsNamedByTheNextStep()
    {
        ObedientWorld world = Start(4, null, static world => world.Add(1, 2, 3));
        var rules = new SetRulesRequest { Rules = new Rules { Required = { ["disk"] = "ssd" } } };
        Assert.Null(world.Ask<SetRulesResponse>((driver, done) => driver.Ask(rules, done)).Refusal);
        world.Run(2);
        Assert.Contains("kvctl store label --store 4 disk=ssd", world.Explain(
            new ExplainRequest { RegionId = 10 }).Explanations.Select(static one => one.Next));
    }

    [Fact]
    public void StoreThatIsDrained_IsNotSentToADrain()
    {
        ObedientWorld world = Start(3, null, static world => world.Add(1, 2, 3));
        Assert.Null(world.Ask<DrainStoreResponse>((driver, done) => driver.Ask(
            new DrainStoreRequest { StoreId = 3 }, done)).Refusal);
        Assert.Equal(
            "store 3 is being drained and still holds 1 peers: kvctl explain store 3",
            world.Ask<RemoveStoreResponse>((driver, done) => driver.Ask(
                new RemoveStoreRequest { StoreId = 3 }, done)).Refusal);
    }

    private static ObedientWorld Start(int stores, PlacementOptions? options, Action<ObedientWorld> fill)
    {
        var world = new ObedientWorld(stores, options);
        fill(world);
        world.Start().Run(2);
        return world;
    }

    private static IEnumerable<Explanation> Explain(ObedientWorld world, string scheduler) =>
        world.Explain(new ExplainRequest { Scheduler = scheduler }).Explanations;
}
