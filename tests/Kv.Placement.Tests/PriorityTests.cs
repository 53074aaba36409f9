using Kv.Base;
using Kv.Protocol.Placement.V1;
using Kv.Protocol.V1;

namespace Kv.Placement.Tests;

/// <summary>What makes way for what, where two want the same region or the last room on a store.</summary>
public class PriorityTests
{
    [Theory]
    [InlineData("transfer")]
    [InlineData("split")]
    [InlineData("operator")]
    public void WhatPeopleAskFor_GoesBeforeAMoveForEvenness(string wish)
    {
        ObedientWorld world = Spreading();
        RegionReport region = world.Regions.First(static one => one.Region.Peers.Count == 4);
        var id = new RegionId(region.Region.Id);
        string? refusal = "not reported";
        switch (wish)
        {
            case "transfer":
                world.World.Driver.TransferLeader(id, new StoreId(2), dryRun: false, told => refusal = told.Refusal);
                break;
            case "split":
                world.World.Driver.SplitRegion(id, [], 2, dryRun: false, told => refusal = told.Refusal);
                break;
            default:
                var request = new AddOperatorRequest
                {
                    TransferLeader = new TransferLeaderRequest { RegionId = id.Value, StoreId = 2 },
                };
                world.World.Driver.Ask(request, told => refusal = told.Refusal);
                break;
        }

        world.Run(4);
        OperatorStatus given = world.World.Operators(ended: true).First(one => one.RegionId == id.Value
            && one.Failure.Contains("an administrative request takes priority", StringComparison.Ordinal));
        Assert.Equal("low", given.Priority);
        Assert.DoesNotContain(region.Region.Peers, static peer => peer.Role == PeerRole.Learner);
        if (wish == "split")
        {
            Assert.Equal("high", Assert.Single(world.World.Operators(), one => one.RegionId == id.Value).Priority);
        }
        else
        {
            Assert.Null(refusal);
            Assert.Equal(2UL, ObedientWorld.LeaderStore(region));
        }
    }

    /// <summary>
    /// A transfer times out, the merge that waited for it begins, and ends the change of peers in its way, whose time
    /// is up in the same round.
    /// </summary>
    [Fact]
    public void OperatorThatMadeWay_DoesNotEndAgain_WhenItsTimeIsUp()
    {
        var world = new ObedientWorld(
            4, new PlacementOptions { OperatorTimeoutMs = 5_000, PeersTimeoutMs = 5_000 })
        { OrdersAreLost = true };
        ulong moved = world.Add(1, 2, 4).Region.Id;
        for (int i = 0; i < 11; i++)
        {
            world.Add(1, 2, 3);
        }

        world.Start();
        world.Run(2);
        Assert.Equal(
            ["transfer-leader", "change-peers"], world.World.Operators().Take(2).Select(static one => one.Kind));
        world.World.Driver.MergeRegions(
            new RegionId(moved), new RegionId(moved + 1), dryRun: false, static _ => { });
        world.Run(5);
        Assert.True(Assert.Single(world.World.Operators(), one => one.RegionId == moved).Asked);
        ulong[] ended = [.. world.World.Operators(ended: true).Select(static one => one.Id)];
        Assert.Equal(ended.Distinct(), ended);
    }

    [Fact]
    public void WhatCannotBeDone_StopsNothing()
    {
        ObedientWorld world = Spreading();
        ulong id = world.Regions.First(static one => one.Region.Peers.Count == 4).Region.Id;
        string? refusal = null;
        world.World.Driver.TransferLeader(
            new RegionId(id), new StoreId(9), dryRun: false, told => refusal = told.Refusal);
        world.Run(1);
        Assert.Equal($"region {id} has no peer on store 9", refusal);
        Assert.Contains(world.World.Operators(), one => one.RegionId == id && one.Priority == "low");
    }

    /// <summary>Stores take one peer at a time, and the one that the drain sends to store 4 never arrives.</summary>
    [Fact]
    public void RegionThatHasLostAPeer_GetsTheRoomThatADrainHas()
    {
        var world = new ObedientWorld(5, new PlacementOptions { PeerMovesOpenMax = 1, StoreDownMs = 12_000 });
        ulong drained = world.Add(2, 3, 5).Region.Id;
        ulong damaged = world.Add(2, 1, 3).Region.Id;
        world.Add(4, 1, 5);
        world[4].TakesSnapshots = false;
        world.Start();
        var drain = new DrainStoreRequest { StoreId = 5 };
        Assert.Null(world.Ask<DrainStoreResponse>((driver, done) => driver.Ask(drain, done)).Refusal);
        world.Run(5);
        Assert.Equal("normal", Assert.Single(world.World.Operators(), one => one.RegionId == drained).Priority);

        world[1].IsUp = false;
        world.Run(20);
        OperatorStatus repair = Assert.Single(world.World.Operators(), one => one.RegionId == damaged);
        Assert.Equal("urgent", repair.Priority);
        Assert.Contains("add a voter on store 4", repair.What, StringComparison.Ordinal);
        Assert.Contains(
            world.World.Operators(ended: true),
            one => one.RegionId == drained && one.Failure ==
                $"region {damaged} has lost a peer, and its repair takes priority");
    }

    /// <summary>What has lost a peer in one zone waits for room in that zone: no other can do for it.</summary>
    [Fact]
    public void RegionsThatHaveLostAPeer_TakeNoRoomThatDoesNotHelpThem()
    {
        string[] zones = ["a", "a", "b", "b", "c", "c", "b"];
        var world = new ObedientWorld(7, new PlacementOptions { PeerMovesOpenMax = 1, StoreDownMs = 12_000 });
        for (int i = 0; i < 4; i++)
        {
            world.Add(5, 1, 7);
            world.Add(6, 2, 3);
        }

        world[2].TakesSnapshots = world[4].TakesSnapshots = false;
        world.Start();
        for (int i = 0; i < zones.Length; i++)
        {
            var label = new ChangeStoreRequest { StoreId = (ulong)i + 1, Labels = { ["zone"] = zones[i] } };
            Assert.Null(world.Ask<ChangeStoreResponse>((driver, done) => driver.Ask(label, done)).Refusal);
        }

        var drain = new DrainStoreRequest { StoreId = 3 };
        Assert.Null(world.Ask<DrainStoreResponse>((driver, done) => driver.Ask(drain, done)).Refusal);
        world[1].IsUp = false;
        world.Run(20);
        ulong[] open = [.. world.World.Operators().Select(static one => one.Id).Order()];
        Assert.Equal(["normal", "urgent"], world.World.Operators().Select(static one => one.Priority).Order());
        world.Run(20);
        Assert.Equal(open, world.World.Operators().Select(static one => one.Id).Order());
    }

    /// <summary>Peers are on their way to the empty store 4 and do not arrive.</summary>
    private static ObedientWorld Spreading()
    {
        var world = new ObedientWorld(4);
        for (int i = 0; i < 8; i++)
        {
            world.Add(1, 2, 3);
        }

        world[4].TakesSnapshots = false;
        world.Start();
        world.Run(3);
        return world;
    }
}
