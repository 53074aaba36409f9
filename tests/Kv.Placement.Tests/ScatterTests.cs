// Owns the spread of one range among itself.
using Google.Protobuf;
using Kv.Protocol.Placement.V1;
using Kv.Protocol.V1;

namespace Kv.Placement.Tests;

public class ScatterTests
{
    /// <summary>The regions of the range lie on three of the six stores, which have other things to do first.</summary>
    [Theory]
    [InlineData(false, 3)]
    [InlineData(true, 1)]
    public void StoresAreBusyWithOtherMoves_SpreadWaits_AndGoesOnUntilItIsEven(bool usesGroups, int operators)
    {
        var world = new ObedientWorld(6, new PlacementOptions { PeerMovesOpenMax = 1, UsesStoreGroups = usesGroups });
        world[1].TakesSnapshots = world[2].TakesSnapshots = world[3].TakesSnapshots = false;
        Fill(world, others: 12);
        Assert.Equal(operators, world.World.Operators().Count);

        Assert.Equal(6U, Scatter(world).Value!.RegionCount);
        world.Run(5);
        Assert.Equal(operators, world.World.Operators().Count);

        world[1].TakesSnapshots = world[2].TakesSnapshots = world[3].TakesSnapshots = true;
        int seconds = 0;
        while (!IsEven(world) && ++seconds < 60)
        {
            world.Run(1);
        }

        Assert.True(IsEven(world));
    }

    [Fact]
    public void MovesAreTurnedOff_IsRefusedByName()
    {
        var world = new ObedientWorld(6, new PlacementOptions { PeerMovesOpenMax = 0 });
        Fill(world, others: 6);
        Assert.Equal("the setting placement.peerMovesMax is 0, so that nothing would be moved", Scatter(world).Refusal);
    }

    /// <summary>Six regions on stores 1 to 3, which are the range, and others on 4 to 6.</summary>
    private static void Fill(ObedientWorld world, int others)
    {
        for (int i = 0; i < 6 + others; i++)
        {
            ulong first = i < 6 ? 1UL : 4UL;
            world.Add([first + (ulong)(i % 3), first + (ulong)((i + 1) % 3), first + (ulong)((i + 2) % 3)]);
        }

        world.Start().Run(2);
    }

    /// <summary>Of the range, every store has three peers and leads one.</summary>
    private static bool IsEven(ObedientWorld world)
    {
        RegionReport[] range = [.. world.Regions.Take(6)];
        return Enumerable.Range(1, 6).All(store =>
            range.Count(region => region.Region.Peers.Any(peer => peer.StoreId == (ulong)store)) == 3
            && range.Count(region => ObedientWorld.LeaderStore(region) == (ulong)store) == 1);
    }

    /// <summary>The first six regions.</summary>
    private static Answer<ScatterRegionsResponse> Scatter(ObedientWorld world) =>
        world.Ask<ScatterRegionsResponse>((driver, done) => driver.Ask(
            new ScatterRegionsRequest
            {
                EndKey = ByteString.CopyFrom(world.Region(16).Region.StartKey.Span[1..]),
            },
            done));
}
