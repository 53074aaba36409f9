using Kv.Base;
using Kv.Protocol.V1;

namespace Kv.Placement.Tests;

/// <summary>Stores that shall lead nothing: slow ones, and those that an administrator has named.</summary>
public class UnwantedLeaderTests
{
    [Fact]
    public void SlowStore_LeadsNothing_UntilItIsAsFastAsOthersAgain()
    {
        ObedientWorld world = Even();
        world[1].Change = static report => report.Slowness = new() { Cause = SlownessCause.Disk, IsSevere = true };
        world.Run(15);
        Assert.Equal(0, world.LedBy(1));

        world[1].Change = static _ => { };
        world.Run(15);
        Assert.Equal([3, 3, 3], [world.LedBy(1), world.LedBy(2), world.LedBy(3)]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void StoreThatCatchesUp_GetsLeadersOnlyAfterwards(bool isPreferred)
    {
        var world = new ObedientWorld(3);
        for (int i = 0; i < 9; i++)
        {
            world.Add(2, 3, 1);
        }

        world[1].Change = static report => report.CatchesUp = true;
        world.Start();
        var label = new ChangeStoreRequest { StoreId = 1, Labels = { ["zone"] = "a" } };
        var rules = new SetRulesRequest { Rules = isPreferred ? new() { LeadersPrefer = { ["zone"] = "a" } } : new() };
        Assert.Null(world.Ask<ChangeStoreResponse>((driver, done) => driver.Ask(label, done)).Refusal);
        Assert.Null(world.Ask<SetRulesResponse>((driver, done) => driver.Ask(rules, done)).Refusal);
        world.Run(15);
        Assert.Equal(0, world.LedBy(1));

        world[1].Change = static _ => { };
        world.Run(15);
        Assert.Equal(isPreferred ? 9 : 3, world.LedBy(1));
    }

    [Fact]
    public void FarStore_WhoseFollowersAllLag_StillLosesItsLeaders()
    {
        ObedientWorld world = Even();
        world[1].Change = static report => report.Slowness = new() { Cause = SlownessCause.Distance };
        world[2].Change = world[3].Change = static report => report.CatchesUp = true;

        world.Run(15);

        Assert.Equal(0, world.LedBy(1));
    }

    [Fact]
    public void FullStore_LeadsNothing_UntilItHasRoom()
    {
        ObedientWorld world = Even();
        world[1].Change = static report => report.Crowded = report.DiskFull = true;
        world.Run(15);
        Assert.Equal(0, world.LedBy(1));
        Assert.Equal(["full"], world.World.Status().Stores[0].Troubles);

        world[1].Change = static report => report.Crowded = true;
        world.Run(15);
        Assert.Equal(["crowded"], world.World.Status().Stores[0].Troubles);

        world[1].Change = static _ => { };
        world.Run(15);
        Assert.Equal([3, 3, 3], [world.LedBy(1), world.LedBy(2), world.LedBy(3)]);
    }

    [Fact]
    public void LeadersThatStay_AreExplained_WithTheSchedulerThatWouldMoveThem()
    {
        ObedientWorld world = Even();
        var pause = new PauseSchedulerRequest { Name = "balance-leaders" };
        Assert.Null(world.Ask<PauseSchedulerResponse>((driver, done) => driver.Ask(pause, done)).Refusal);
        Evict(world, store: 1);
        world.Run(5);
        Assert.Equal(3, world.LedBy(1));

        foreach (ExplainRequest subject in
            (ExplainRequest[])[new ExplainRequest { StoreId = 1 }, new ExplainRequest { RegionId = 10 }])
        {
            Explanation first = world.Explain(subject).Explanations[0];
            Assert.Equal(
                ("scheduler-paused", true, "kvctl scheduler resume balance-leaders"),
                (first.Reason, first.Blocks, first.Next));
        }
    }

    [Theory]
    [InlineData("evicted", "the leaders of store 2 are evicted, so that the leader would be moved away again")]
    [InlineData(
        "behind", "the peer of region 10 on store 2 has not caught up: it is 300000 entries behind")]
    public void TransferThatWouldNotLast_IsRefusedByName(string how, string refusal)
    {
        ObedientWorld world = Even();
        if (how == "evicted")
        {
            Evict(world, store: 2);
        }
        else
        {
            world.Region(10).Committed += 300_000;
            world.Tell();
        }

        TransferResult? result = null;
        world.World.Driver.TransferLeader(new RegionId(10), new StoreId(2), dryRun: true, answer => result = answer);
        world.World.Run();
        Assert.Equal(refusal, result!.Value.Refusal);
    }

    [Fact]
    public void StoreThatWaitsForItsShare_IsSaidTo_WithWhatHoldsItUp()
    {
        var world = new ObedientWorld(4);
        for (int i = 0; i < 8; i++)
        {
            world.Add(1, 2, 3);
        }

        world.Start();
        var pause = new PauseSchedulerRequest { Name = "balance-peers" };
        Assert.Null(world.Ask<PauseSchedulerResponse>((driver, done) => driver.Ask(pause, done)).Refusal);
        Assert.Equal(
            ["scheduler-paused", "store-well"],
            world.Explain(new ExplainRequest { StoreId = 4 }).Explanations.Select(static one => one.Reason));
    }

    /// <summary>Placement runs where the system region is led: who asked for that is told once it has moved.</summary>
    [Theory]
    [InlineData(2, null)]
    [InlineData(3, "region 1 was not moved: store 3 has it")]
    public void SystemRegionThatMoves_IsToldByWhereItIsLedNext(ulong next, string? refusal)
    {
        ObedientWorld world = Even().Cover().Start(term: 4);
        TransferResult? result = null;
        world.World.Driver.TransferLeader(RegionId.System, new StoreId(2), dryRun: false, answer => result = answer);
        world.World.Run();
        Assert.Null(result);
        world.World.Driver.OnLeadershipLost();
        world.World.Run();
        Assert.Null(result);
        world.World.Driver.OnLeaderHint(DriverWorld.Info(next));
        world.World.Run();
        Assert.Equal((refusal, next), (result!.Value.Refusal, result.Value.LeaderStore.Value));
    }

    /// <summary>Nine regions, of which each of three stores leads three.</summary>
    private static ObedientWorld Even()
    {
        var world = new ObedientWorld(3);
        for (ulong i = 0; i < 9; i++)
        {
            world.Add(1 + (i % 3), 1 + ((i + 1) % 3), 1 + ((i + 2) % 3));
        }

        world.Start().Run(3);
        Assert.Empty(world.OrderReasons);
        return world;
    }

    private static void Evict(ObedientWorld world, ulong store)
    {
        var request = new ChangeStoreRequest { StoreId = store, LeadersEvicted = true };
        Assert.Null(world.Ask<ChangeStoreResponse>((driver, done) => driver.Ask(request, done)).Refusal);
    }
}
