using Kv.Protocol.Placement.V1;
using Kv.Protocol.V1;

namespace Kv.Placement.Tests;

/// <summary>What administrators see of a repair, and of a store that is not ready or slows its writers.</summary>
public sealed class RepairProgressTests
{
    private const ulong RegionBytes = 100 << 20;
    private const int RegionCount = 20;

    [Fact]
    public void Repair_ShowsItsBytesAndTimeLeft_AtTheLostStoreAndAtItsReplacement()
    {
        ObedientWorld world = World(new PlacementOptions { PeerMovesOpenMax = 1 });
        Assert.All(world.World.Status().Stores, static store => Assert.Null(store.Repair));
        ulong replacement = Replace(world, 3);
        while (world.PeersOn(3) > RegionCount / 2)
        {
            world.Run(1);
        }

        StoreDrain repair = world.World.Status().Stores.Single(static store => store.Store.Id == 3).Repair;
        Assert.InRange(repair.PeersLeft, 9U, 11U);
        Assert.Equal(repair.PeersLeft * RegionBytes, repair.BytesLeft);
        Assert.InRange(world.World.Driver.Numbers!.RepairBytesLeft, 9L * (long)RegionBytes, 11L * (long)RegionBytes);
        Assert.True(world.World.Driver.Numbers.RepairMsLeft > 0);
        foreach (ulong store in (ulong[])[3, replacement])
        {
            IList<Explanation> reasons = world.Explain(new ExplainRequest { StoreId = store }).Explanations;
            Assert.Equal(repair.MsLeft, Assert.Single(reasons, static one => one.Reason == "repair-goes").MsLeft);
            Assert.DoesNotContain(reasons, static one => one.Reason == "store-well");
        }

        int seconds = 0;
        for (; world.PeersOn(3) > 0; seconds++)
        {
            world.Run(1);
        }

        Assert.InRange(repair.MsLeft / 1_000.0, 0.7 * seconds, 1.3 * seconds);
        world.Run(2);
        Assert.Equal((0, 0), (world.World.Driver.Numbers.RepairBytesLeft, world.World.Driver.Numbers.RepairMsLeft));
    }

    [Fact]
    public void Repair_ThatWasBlockedForLong_DoesNotCountThatTime()
    {
        ObedientWorld world = World(new PlacementOptions { PeerMovesOpenMax = 1, StoreDownMs = 12_000 });
        world.Kill(3);
        world.Run(600);
        Replace(world, 3);
        while (world.PeersOn(3) > RegionCount / 2)
        {
            world.Run(1);
        }

        long msLeft = world.World.Driver.Numbers!.RepairMsLeft;
        int seconds = 0;
        for (; world.PeersOn(3) > 0; seconds++)
        {
            world.Run(1);
        }

        Assert.InRange(msLeft / 1_000.0, 0.7 * seconds, 1.3 * seconds);
    }

    [Fact]
    public void Repair_OnlyEmptyRegionsAreDone_EstimatesNoTime()
    {
        var world = new ObedientWorld(3, new PlacementOptions { PeerMovesOpenMax = 1 });
        for (int i = 0; i < 5; i++)
        {
            world.Add(1, 2, 3).Bytes = i == 2 ? RegionBytes : 0;
        }

        world.Start().Run(2);
        Replace(world, 3);
        var early = new List<StoreDrain>();
        while (world.PeersOn(3) > 0)
        {
            world.Run(1);
            StoreDrain? repair = world.World.Status().Stores.SingleOrDefault(static one => one.Store.Id == 3)?.Repair;
            if (repair is { PeersLeft: < 5, BytesLeft: RegionBytes })
            {
                early.Add(repair);
            }
        }

        Assert.NotEmpty(early);
        Assert.All(early, static repair => Assert.Equal(0UL, repair.MsLeft));
    }

    [Fact]
    public void Repair_OfOneSlowSnapshot_CountsWhatHasArrived()
    {
        var world = new ObedientWorld(3, new PlacementOptions());
        RegionReport region = world.Add(1, 2, 3);
        region.Bytes = RegionBytes;
        world.Start().Run(2);
        ulong replacement = Replace(world, 3);
        var progress = new SnapshotProgress { RegionId = region.Region.Id };
        world[replacement].TakesSnapshots = false;
        world[replacement].Change = report => report.Receiving.Add(progress.Clone());
        for (uint second = 1; second <= 25; second++)
        {
            progress.PerMille = 10 * second;
            world.Run(1);
        }

        StoreDrain repair = world.World.Status().Stores.Single(static store => store.Store.Id == 3).Repair;
        Assert.Equal((1U, RegionBytes * 3 / 4), (repair.PeersLeft, repair.BytesLeft));
        Assert.InRange(repair.MsLeft, 65_000UL, 95_000UL);
    }

    [Fact]
    public void Repair_WhileSnapshotsTravel_OrdersNoPromotion_AndAllLeadersSend()
    {
        ObedientWorld world = World(new PlacementOptions { TransfersPerRoundMax = 0 });
        world[Replace(world, 3)].TakesSnapshots = false;

        world.Run(15);

        IReadOnlyList<OperatorStatus> copies = world.World.Operators();
        Assert.All(copies, static copy => Assert.Equal("", copy.LastRefusal));
        Assert.Equal(
            [4, 4],
            copies.CountBy(copy => ObedientWorld.LeaderStore(world.Region(copy.RegionId))).Select(s => s.Value));
    }

    [Fact]
    public void StoreThatIsNotReady_IsNotCalledWell()
    {
        ObedientWorld world = World(new PlacementOptions { TransfersPerRoundMax = 0 });
        world[2].Change = static report => report.NotReady = "3 of 20 replicas have not caught up with a leader";
        world.Run(1);

        IList<Explanation> reasons = world.Explain(new ExplainRequest { StoreId = 2 }).Explanations;

        Assert.Contains(reasons, static one => one.Text.EndsWith("caught up with a leader", StringComparison.Ordinal));
        Assert.DoesNotContain(reasons, static one => one.Reason == "store-well");
        Assert.NotEmpty(world.World.Status().Stores[1].NotReady);
    }

    [Fact]
    public void SkippedRows_AreExplained_ForTheStoreAndThatRegionAlone()
    {
        ObedientWorld world = World(new PlacementOptions());
        world[2].Change = report => report.Skipping.Add(new SkippingScans { RegionId = 10, RowsPerScan = 5_000 });
        world.Run(1);

        string[] Texts(ExplainRequest request) =>
            [.. world.Explain(request).Explanations.Where(one => one.Reason == "scans-skip-rows").Select(r => r.Text)];

        string[] expected = ["recent scans of region 10 on store 2 skipped 5000 deleted or expired rows each"];
        Assert.Equal(expected, Texts(new() { StoreId = 2 }));
        Assert.Equal(expected, Texts(new() { RegionId = 10 }));
        Assert.Empty(Texts(new() { StoreId = 1 }));
        Assert.Empty(Texts(new() { RegionId = 11 }));
    }

    [Fact]
    public void WritePressure_IsExplained_ForTheStoreAndItsRegions()
    {
        ObedientWorld world = World(new PlacementOptions());
        var pressure = new WritePressure { PerMille = 420, Cause = WritePressureCause.Level0 };
        world[2].Change = report => report.WritePressure = pressure;
        world.Run(1);

        foreach (ExplainRequest request in (ExplainRequest[])[new() { StoreId = 2 }, new() { RegionId = 10 }])
        {
            Assert.Equal(
                "flow control slows the writers of store 2, at a write pressure of 42 %: files of level 0 wait for a "
                    + "compaction",
                Assert.Single(world.Explain(request).Explanations, static one => one.Reason == "writes-slowed").Text);
        }

        Assert.Equal(pressure, world.World.Status().Stores[1].WritePressure);
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    public void StoreWhoseDiskHangs_IsNeitherWellNorUnreachable_UntilItStopsReporting(bool isStalled, bool isSilent)
    {
        ObedientWorld world = World(new PlacementOptions());
        string[] Reasons() =>
            [.. world.Explain(new ExplainRequest { StoreId = 3 }).Explanations.Select(static one => one.Reason)];
        IList<string> Troubles() => world.World.Status().Stores[2].Troubles;
        world[3].Change = report => (report.Hangs, report.Stopping, report.Stalled) = (true, isStalled, isStalled);
        world.World.Driver.OnContact(new Base.StoreId(3), isSilent);
        world.Run(15);

        Assert.Single(Reasons(), "store-stalled");
        Assert.Empty(Reasons().Intersect(["store-silent", "store-well"]));
        Assert.Equal(["stalled"], Troubles());

        world.Kill(3);
        world.Run(5);
        Assert.Contains("store-silent", Reasons());
        Assert.Empty(Reasons().Intersect(["store-stalled", "store-stopping"]));
        Assert.Empty(Troubles());
    }

    /// <summary>Store 1 leads the first half of the regions, and store 2 the second.</summary>
    private static ObedientWorld World(PlacementOptions options)
    {
        var world = new ObedientWorld(3, options);
        for (int i = 0; i < RegionCount; i++)
        {
            (i < RegionCount / 2 ? world.Add(1, 2, 3) : world.Add(2, 1, 3)).Bytes = RegionBytes;
        }

        world.Start().Run(2);
        return world;
    }

    private static ulong Replace(ObedientWorld world, ulong store)
    {
        world.Kill(store);
        return world.Join(DriverWorld.Info(store).PeerAddress, attempt: 7).Response!.StoreId;
    }
}
