using Kv.Base;
using Kv.Placement.Balance;
using Kv.Protocol;
using Kv.Protocol.Placement.V1;
using Kv.Protocol.V1;
using static Kv.Placement.Tests.DriverWorld;

namespace Kv.Placement.Tests;

public class SplitTests
{
    /// <summary>As at the end of the wait that <see cref="WaitingWishTests"/> is about.</summary>
    private static readonly PlacementOptions NoWaiting = new() { WishTimeoutMs = 0 };

    [Fact]
    public void Split_ThatNamesAnotherVersion_IsRejected()
    {
        var world = new ObedientWorld(3);
        ulong version = world.Add(1, 2, 3).Region.Epoch.Version;
        world.Start();
        var refusals = new List<string?>();

        foreach (ulong named in new[] { version, version + 1 })
        {
            world.World.Driver.SplitRegion(
                new Base.RegionId(10), [], 2, dryRun: true, result => refusals.Add(result.Refusal), named);
        }

        world.World.Run();
        Assert.Equal([null, "region 10 was split or merged meanwhile"], refusals);
    }

    [Fact]
    public void AskedSplit_NamesEpochKeysAndFreshIds_AndEndsWhenEveryNewRegionIsLed()
    {
        DriverWorld world = World(Region(10, "", "", 2, version: 4));
        SplitResult? result = null;
        world.Driver.SplitRegion(new RegionId(10), Keys("g", "m"), 0, dryRun: false, r => result = r);
        world.Run();

        (StoreId store, SplitOrder order) = Assert.Single(world.TakeSplits());
        Assert.Equal(2UL, store.Value);
        Assert.Equal((10UL, 4UL, 1UL), (order.RegionId, order.Epoch.Version, order.Epoch.ConfVersion));
        Assert.Equal(Keys("g", "m"), order.SplitKeys.Select(static key => key.ToByteArray()));
        ulong[] ids = [.. order.NewRegions.SelectMany(static one => one.PeerIds.Prepend(one.RegionId))];
        Assert.Equal(8, ids.Distinct().Count());
        Assert.All(ids, static id => Assert.True(id >= 100));

        ulong first = order.NewRegions[0].RegionId;
        ulong second = order.NewRegions[1].RegionId;
        world.Report(2, full: false, stopping: false, Region(10, "", "g", 2, version: 5));
        world.Report(2, full: false, stopping: false, Region(first, "g", "m", 2, version: 5));
        world.Report(2, full: false, stopping: false, Region(second, "m", "", 0, version: 5));
        Assert.Null(result);
        world.Report(2, full: false, stopping: false, Region(second, "m", "", 2, version: 5));
        Assert.Null(result!.Value.Refusal);
        Assert.Equal([10UL, first, second], result.Value.Regions.Select(static region => region.Region.Id));
    }

    [Theory]
    [InlineData(10, "", 0, "a region is split into 2 regions or more")]
    [InlineData(10, "", 1, "a region is split into 2 regions or more")]
    [InlineData(10, "", 257, "256 new regions were asked for; at most 64 are made at a time")]
    [InlineData(10, "c c", 0, "split key \"c\" is given twice")]
    [InlineData(10, "d c", 0, "split key \"c\" follows a greater key; split keys must be in ascending order")]
    [InlineData(10, "b", 0, "split key \"b\" is where region 10 begins already")]
    [InlineData(10, "c m", 0, "split key \"m\" is outside region 10")]
    [InlineData(10, "a", 0, "split key \"a\" is outside region 10")]
    [InlineData(11, "x", 0, "region 11 has no known leader")]
    [InlineData(1, "x", 0, "the system region is never split")]
    [InlineData(99, "x", 0, "region 99 is not known to placement")]
    [InlineData(0, "a", 0, "no region that holds key \"a\" is known to placement")]
    [InlineData(0, "", 2, "region 0 is not known to placement")]
    public void AskedSplit_ThatCannotBe_IsRefusedByName(ulong region, string keys, int count, string refusal)
    {
        DriverWorld world = World(NoWaiting, Region(1, "", "", 1), Region(10, "b", "m", 1), Region(11, "m", "", 0));
        SplitResult result = Split(world, region, count, keys.Split(' ', StringSplitOptions.RemoveEmptyEntries));
        Assert.Equal(refusal, result.Refusal);
        Assert.Empty(world.TakeSplits());
    }

    [Fact]
    public void DryRun_TellsTheRegion_AndStartsNothing()
    {
        DriverWorld world = World(Region(10, "", "m", 1), Region(11, "m", "", 1));
        SplitResult? result = null;
        world.Driver.SplitRegion(default, Keys("t"), 0, dryRun: true, r => result = r);
        world.Run();
        Assert.Null(result!.Value.Refusal);
        Assert.Equal(11UL, Assert.Single(result.Value.Regions).Region.Id);
        Assert.Empty(world.TakeSplits());
    }

    [Fact]
    public void SplitIntoManyRegions_TakesMoreIdsThanOneBlockHolds()
    {
        DriverWorld world = World(new PlacementOptions { IdBlockCount = 10 }, Region(10, "", "", 1));
        world.Driver.SplitRegion(new RegionId(10), [], 50, dryRun: false, static _ => { });
        world.Run();
        SplitOrder order = Assert.Single(world.TakeSplits()).Order;
        Assert.Empty(order.SplitKeys);
        Assert.Equal(49, order.NewRegions.Count);
        ulong highest = order.NewRegions.Max(static one => one.PeerIds.Max());
        ulong? next = null;
        world.Driver.AllocateIds(1, id => next = id);
        world.Run();
        Assert.True(next > highest);
    }

    [Fact]
    public void SplitForLoad_ThatTheStoreRejects_IsExplained_AndDelaysNoSplitForSize()
    {
        RegionReport region = Region(10, "", "", 1);
        region.RequestsPerSecond = 50_000;
        DriverWorld world = World(region);
        void Pass(int seconds)
        {
            for (int i = 0; i < seconds; i++)
            {
                world.ReportAll(region);
                world.AdvanceMs(1_000);
            }
        }

        Pass(13);
        world.Refuse(1, Assert.Single(world.TakeSplits()).Order.OperatorId, "its keys ascend");
        Pass(60);
        Assert.Empty(world.TakeSplits());
        Assert.Contains(
            world.Ask<ExplainResponse>((driver, done) => driver.Ask(new ExplainRequest { RegionId = 10 }, done))
                .Value!.Explanations,
            static one => one.Text == "region 10 is not split for now: store 1 rejected: its keys ascend");

        region.Bytes = world.Options.RegionBytesMax + 1;
        Pass(2);
        Assert.False(Assert.Single(world.TakeSplits()).Order.ByLoad);
    }

    [Fact]
    public void RefusalOfTheStore_EndsTheSplit_AndOneOfAnOldDriverDoesNot()
    {
        DriverWorld world = World(NoWaiting, Region(10, "", "", 1));
        SplitResult? result = null;
        world.Driver.SplitRegion(new RegionId(10), Keys("m"), 0, dryRun: false, r => result = r);
        world.Run();
        ulong id = Assert.Single(world.TakeSplits()).Order.OperatorId;
        Assert.Equal("region 10 is being split already", Split(world, 10, 0, "c").Refusal);
        world.Refuse(1, id - 1_000_000, "of another term");
        Assert.Null(result);
        world.Refuse(1, id, "the log is full");
        Assert.Equal("region 10 was not split: store 1 rejected: the log is full", result!.Value.Refusal);
    }

    [Fact]
    public void SplitWhoseRegionChangedOtherwise_OrThatNeverHappens_IsGivenUp()
    {
        DriverWorld world = World(NoWaiting, Region(10, "", "", 1));
        SplitResult? result = null;
        world.Driver.SplitRegion(new RegionId(10), Keys("m"), 0, dryRun: false, r => result = r);
        world.Run();
        RegionReport grown = Region(10, "", "", 1);
        grown.Region.Epoch.ConfVersion++;
        world.Report(1, full: false, stopping: false, grown);
        Assert.Equal("region 10 was not split: the region changed meanwhile", result!.Value.Refusal);

        result = null;
        world.Driver.SplitRegion(new RegionId(10), Keys("m"), 0, dryRun: false, r => result = r);
        world.AdvanceMs(31_100);
        Assert.Equal("region 10 was not split: not done within 30000 ms", result!.Value.Refusal);
    }

    [Fact]
    public void RegionAskedForTooMuch_IsHalvedByLoad_WhenThatLasts()
    {
        DriverWorld world = World(
            new PlacementOptions { RegionRequestsMax = 1_000, RegionBusyMs = 5_000 }, Region(10, "", "", 1));
        RegionReport busy = Region(10, "", "", 1);
        busy.RequestsPerSecond = 1_001;
        void Report(RegionReport region, int seconds)
        {
            for (int i = 0; i < seconds; i++)
            {
                world.ReportAll(DriverWorld.Region(1, "", "", 1), region);
                world.AdvanceMs(1_000);
            }
        }

        Report(busy, 4);
        Report(Region(10, "", "", 1), 2);
        Report(busy, 4);
        Assert.Empty(world.TakeSplits());

        Report(busy, 3);
        SplitOrder order = Assert.Single(world.TakeSplits()).Order;
        Assert.True(order.ByLoad && order.SplitKeys.Count == 0 && order.NewRegions.Count == 1);
        Assert.Equal("it has 1001 requests per second, more than 1000", order.Reason);
    }

    [Fact]
    public void StoreThatFindsFewerKeysThanAskedFor_HasDoneIt()
    {
        DriverWorld world = World(Region(10, "", "", 1));
        SplitResult? result = null;
        world.Driver.SplitRegion(new RegionId(10), [], 4, dryRun: false, r => result = r);
        world.Run();
        ulong child = Assert.Single(world.TakeSplits()).Order.NewRegions[0].RegionId;
        // The new region before the one it came from.
        world.Report(1, full: false, stopping: false, Region(child, "m", "", 1, version: 2));
        Assert.Null(result);
        world.Report(1, full: false, stopping: false, Region(10, "", "m", 1, version: 2));
        Assert.Null(result!.Value.Refusal);
        Assert.Equal(2, result.Value.Regions.Count);
    }

    [Theory]
    [InlineData(true, 0, true)]
    [InlineData(true, 5, false)]
    [InlineData(false, 0, false)]
    public void EmptiedRegion_ThatPlacementSplitOff_IsMergedWithoutWaiting(bool isAutomatic, ulong keys, bool merges)
    {
        DriverWorld world = World(new PlacementOptions { RegionBytesMax = 1_000 }, Region(10, "", "", 1));
        RegionReport whole = Region(10, "", "", 1);
        whole.Bytes = isAutomatic ? 1_100u : 0;
        world.Report(1, full: false, stopping: false, whole);
        if (!isAutomatic)
        {
            world.Driver.SplitRegion(new RegionId(10), Keys("m"), 0, dryRun: false, static _ => { });
        }

        world.AdvanceMs(1_100);
        ulong right = Assert.Single(world.TakeSplits()).Order.NewRegions.Single().RegionId;
        RegionReport[] parts = [Region(10, "", "m", 1, version: 5), Region(right, "m", "", 2, version: 5)];
        Array.ForEach(parts, part => part.Keys = keys);
        for (int second = 0; second < 100 && world.Operators().All(static one => one.Kind != "merge"); second++)
        {
            world.ReportAll(parts);
            world.AdvanceMs(1_000);
        }

        Assert.Equal(merges, world.Operators().Any(static one => one.Kind == "merge"));
    }

    [Fact]
    public void RegionAboveItsMaximum_IsSplitByItself_OnceUntilItHasRested()
    {
        DriverWorld world = World(new PlacementOptions { RegionBytesMax = 1_000 }, Region(10, "", "", 1));
        RegionReport large = Region(10, "", "", 1);
        large.Bytes = 2_100;
        world.Report(1, full: false, stopping: false, large);
        world.AdvanceMs(1_100);
        SplitOrder order = Assert.Single(world.TakeSplits()).Order;
        Assert.Equal(3, order.NewRegions.Count);
        Assert.Equal("it has 2100 bytes, more than 1000", order.Reason);
        world.Refuse(1, order.OperatorId, "one key holds it all");
        for (int second = 0; second < 28; second++)
        {
            world.ReportAll(large);
            world.AdvanceMs(1_000);
        }

        Assert.Empty(world.TakeSplits());
        world.ReportAll(large);
        world.AdvanceMs(3_000);
        Assert.Single(world.TakeSplits());
    }

    [Theory]
    [InlineData("100 1000", 1000, 0, 9, "")]
    [InlineData("1001", 1000, 0, 9, "10:2")]
    [InlineData("1001/9", 0, 0, 9, "")]
    [InlineData("1249 1250 5000", 1000, 0, 9, "12:10 11:3 10:2")]
    [InlineData("1001 1002 1003", 1000, 0, 2, "12:2 11:2")]
    [InlineData("1000000", 1000, 0, 9, "10:256")]
    [InlineData("1/10 1/11 1500/26", 1000, 10, 9, "12:5 11:2")]
    [InlineData("9000/25", 0, 10, 9, "10:5")]
    [InlineData("9000/25", 0, 10, 0, "")]
    public void SizeSplits_CutTheLargestFirst_IntoPartsOfHalfTheMaximum(
        string sizes, ulong bytesMax, ulong keysMax, int splitsMax, string expected)
    {
        IEnumerable<(RegionId, ulong, ulong)> regions = sizes.Split(' ').Select(static (size, i) =>
        {
            string[] parts = size.Split('/');
            return (new RegionId((ulong)i + 10), ulong.Parse(parts[0]), parts.Length > 1 ? ulong.Parse(parts[1]) : 0);
        });
        IReadOnlyList<SizeSplit> decided = new SizeSplits(bytesMax, keysMax).Decide(regions, splitsMax, 256);
        Assert.Equal(expected, string.Join(' ', decided.Select(static one => $"{one.Region}:{one.RegionCount}")));
    }

    [Fact]
    public void RegionWithTooManyKeys_IsSplitByItself()
    {
        DriverWorld world = World(new PlacementOptions { RegionKeysMax = 100 }, Region(10, "", "", 1));
        RegionReport large = Region(10, "", "", 1);
        large.Keys = 101;
        world.Report(1, full: false, stopping: false, large);
        world.AdvanceMs(1_100);
        SplitOrder order = Assert.Single(world.TakeSplits()).Order;
        Assert.Single(order.NewRegions);
        Assert.Equal("it has 101 keys, more than 100", order.Reason);
    }

    private static DriverWorld World(params RegionReport[] regions) => World(PlacementOptions.Default, regions);

    private static DriverWorld World(PlacementOptions options, params RegionReport[] regions)
    {
        var world = new DriverWorld(options: options);
        world.TakeOver(3);
        world.ReportAll(regions);
        world.Sent.Clear();
        return world;
    }

    private static SplitResult Split(DriverWorld world, ulong region, int count, params string[] keys)
    {
        SplitResult? result = null;
        world.Driver.SplitRegion(new RegionId(region), Keys(keys), count, dryRun: false, r => result = r);
        world.Run();
        return result!.Value;
    }

    private static byte[][] Keys(params string[] keys) =>
        [.. keys.Select(static key => KeySpace.ToInternal(System.Text.Encoding.UTF8.GetBytes(key)))];
}
