using Kv.Base;
using Kv.Placement.Balance;
using Kv.Protocol;
using Kv.Protocol.Placement.V1;
using Kv.Protocol.V1;

namespace Kv.Placement.Tests;

public class MergeTests
{
    [Theory]
    [InlineData("1 2 3", "1 2 3", "")]
    [InlineData("1 2 4", "1 2 3", "add 3, remove 4")]
    [InlineData("4 5", "1 2 3", "add 1, add 2, add 3, remove 4, remove 5")]
    [InlineData("1 2 3 4", "1 2 3", "remove 4")]
    public void Moves_BringTheSourceToTheTargetsStores(string source, string target, string moves)
    {
        IReadOnlyList<PeerChange> made = RegionMerges.Moves(Region(10, "", "m", source), Region(20, "m", "", target));
        Assert.Equal(moves, string.Join(", ", made.Select(
            move => $"{(move.Kind == PeerChangeKind.Remove ? "remove" : "add")} {move.StoreId}")));
    }

    [Fact]
    public void Merge_IsOrderedOfTheTargetsLeader_AndDoneWhenItHoldsBoth()
    {
        DriverWorld world = World();
        MergeResult? result = Ask(world, 10, 20);

        (StoreId store, MergeOrder order) = Assert.Single(TakeMerges(world));
        Assert.Equal((2UL, 20UL, 10UL), (store.Value, order.RegionId, order.SourceId));
        Assert.Equal((1UL, 1UL), (order.Epoch.Version, order.SourceEpoch.Version));
        world.ReportAll(
            DriverWorld.Region(20, "", "m", leaderStore: 2, version: 2), DriverWorld.Region(30, "m", "", 3));

        result = _result;
        Assert.Null(result!.Value.Refusal);
        Assert.Equal(20UL, result.Value.Region!.Region.Id);
        Assert.Equal("m", result.Value.Region.Region.EndKey.ToStringUtf8());
    }

    [Fact]
    public void Merge_ThatTheStoresGaveUp_IsOrderedAnewForTheNewEpoch()
    {
        DriverWorld world = World();
        Ask(world, 10, 20);
        TakeMerges(world);

        world.ReportAll(DriverWorld.Region(10, "", "f", 1, version: 2));

        Assert.Equal(2UL, Assert.Single(TakeMerges(world)).Order.SourceEpoch.Version);
        Assert.Null(_result);
    }

    /// <summary>The stores would try for seconds, and answer nobody who needs the source meanwhile.</summary>
    [Theory]
    [InlineData(10, 103)]
    [InlineData(20, 203)]
    public void Merge_WhileAPeerHasStopped_IsRefusedByName(ulong region, ulong peer)
    {
        DriverWorld world = World();
        world.Report(
            peer % 10,
            report => report.StoppedPeers.Add(
                new StoppedPeer { RegionId = region, PeerId = peer, Reason = "its log is damaged" }),
            []);

        Assert.Equal(
            $"the peer of region {region} on store {peer % 10} has stopped: its log is damaged",
            Ask(world, 10, 20)!.Value.Refusal);
        Assert.Empty(TakeMerges(world));
    }

    [Fact]
    public void Merge_WithoutATarget_TakesTheSmallerNeighbour()
    {
        DriverWorld world = World();
        RegionReport left = DriverWorld.Region(10, "", "f", 1);
        RegionReport right = DriverWorld.Region(30, "m", "", 3);
        left.Bytes = 1_000;
        right.Bytes = 10;
        world.ReportAll(left, DriverWorld.Region(20, "f", "m", 2), right);

        Ask(world, 20, 0);

        Assert.Equal(30UL, Assert.Single(TakeMerges(world)).Order.RegionId);
    }

    [Theory]
    [InlineData(10, 30, "regions 10 and 30 are not neighbours")]
    [InlineData(10, 10, "region 10 cannot be merged into itself")]
    [InlineData(10, 99, "region 99 is not known to placement")]
    [InlineData(99, 10, "region 99 is not known to placement")]
    [InlineData(10, 1, "the system region is never merged")]
    public void Merge_ThatCannotBe_IsRefusedByName(ulong source, ulong target, string refusal)
    {
        DriverWorld world = World();
        Assert.Equal(refusal, Ask(world, source, target)!.Value.Refusal);
        Assert.Empty(TakeMerges(world));
    }

    [Fact]
    public void RegionThatTakesAnotherOver_IsNotChangedMeanwhile()
    {
        DriverWorld world = World();
        Ask(world, 10, 20);
        SplitResult? split = null;
        world.Driver.SplitRegion(
            new RegionId(20), [], 2, dryRun: false, answer => split = answer, wait: DriverWorld.NoWait);
        world.Run();
        Assert.Equal("region 20 is being merged with region 10 already", split!.Value.Refusal);
    }

    [Fact]
    public void RefusalThatStays_EndsTheMerge_AndIsTold()
    {
        DriverWorld world = World();
        Ask(world, 10, 20);
        ulong id = Assert.Single(TakeMerges(world)).Order.OperatorId;
        for (int i = 0; i < world.Options.StepRefusalsMax; i++)
        {
            Assert.Null(_result);
            world.Refuse(2, id, "no");
        }

        Assert.Equal("region 10 was not merged: store 2 rejected: no", _result!.Value.Refusal);
    }

    /// <summary>Nobody asked: small regions are joined when they have been quiet for long, and stay small.</summary>
    [Theory]
    [InlineData("quiet", "")]
    [InlineData("busy", "region 11 has 500 requests per second, more than 100")]
    [InlineData("large", "with region 11 it would have 83886080 bytes, more than half of placement.regionBytesMax")]
    [InlineData("young", null)]
    public void SmallRegions_AreMergedByThemselves_OrItIsSaidWhyNot(string how, string? whyNot)
    {
        var world = new ObedientWorld(3, new PlacementOptions { MergeAfterMs = how == "young" ? 600_000 : 5_000 });
        for (int i = 0; i < 3; i++)
        {
            world.Add(1, 2, 3);
        }

        world.Region(11).RequestsPerSecond = how == "busy" ? 500u : 0;
        world.Region(11).Bytes = how == "large" ? 80u << 20 : 0;
        world.Start().Run(70);

        Assert.Equal(how == "quiet", world.Merges.Count > 0);
        if (how != "quiet")
        {
            string text = string.Join('|', world.Explain(new ExplainRequest { RegionId = 10 }).Explanations.Select(
                static one => one.Text));
            Assert.Contains("it has 0 bytes, and regions below", text, StringComparison.Ordinal);
            Assert.Equal(whyNot is not null, text.Contains("not merged for now", StringComparison.Ordinal));
            Assert.Contains(whyNot ?? "", text, StringComparison.Ordinal);
        }
    }

    private MergeResult? _result;

    private MergeResult? Ask(DriverWorld world, ulong source, ulong target)
    {
        world.Driver.MergeRegions(
            new RegionId(source), new RegionId(target), dryRun: false, answer => _result = answer);
        world.Run();
        return _result;
    }

    private static DriverWorld World()
    {
        var world = new DriverWorld();
        world.TakeOver(1);
        world.ReportAll(
            DriverWorld.Region(1, "", "", 1), DriverWorld.Region(10, "", "f", 1), DriverWorld.Region(20, "f", "m", 2),
            DriverWorld.Region(30, "m", "", 3));
        world.Sent.Clear();
        return world;
    }

    private static List<(StoreId Store, MergeOrder Order)> TakeMerges(DriverWorld world)
    {
        List<(StoreId, MergeOrder)> orders =
            [.. world.Sent.SelectMany(sent => sent.Orders.Merges.Select(order => (sent.Store, order)))];
        world.Sent.Clear();
        return orders;
    }

    private static RegionDescriptor Region(ulong id, string start, string end, string stores)
    {
        byte[] Bytes(string key) => System.Text.Encoding.UTF8.GetBytes(key);
        return new RegionDescriptor(
            new RegionId(id), KeySpace.ToInternal(Bytes(start)), KeySpace.EndToInternal(Bytes(end)),
            Epoch.First,
            [
                .. stores.Split(' ').Select(ulong.Parse).Select(
                    store => new PeerDescriptor(new PeerId((id * 10) + store), new StoreId(store), PeerRole.Voter)),
            ]);
    }
}
