using Kv.Protocol.Placement.V1;
using Kv.Protocol.V1;

namespace Kv.Placement.Tests;

/// <summary>Store 1 has a small disk, and holds all 40 regions with stores 2 and 3. Store 4 is empty.</summary>
public sealed class SpaceTests
{
    private const long MiB = 1 << 20;
    private const long RegionBytes = 10 * MiB;

    private readonly ObedientWorld _world = new(4);

    public SpaceTests()
    {
        for (int i = 0; i < 40; i++)
        {
            _world.Add(2, 3, 1).Bytes = RegionBytes;
        }
    }

    [Fact]
    public void SmallStore_GivesPeersAwayWellBeforeItIsFull_AndTheCountDoesNotBringThemBack()
    {
        _world[1].Change = report => report.SpareBytes = (200 * MiB) - (_world.PeersOn(1) * RegionBytes);

        _world.Start().Run(300);

        Assert.InRange(_world.PeersOn(1), 12, 14);
        Assert.Empty(_world.World.Operators());
    }

    [Fact]
    public void SpaceThatIsFreedLate_MakesNoFurtherPeerLeave()
    {
        _world[1].Change = static report => report.SpareBytes = 10 * MiB;

        _world.Start().Run(55);

        Assert.Equal(28, _world.PeersOn(1));
    }

    [Fact]
    public void MovesInFlight_CountAgainstTheirTarget()
    {
        _world[4].TakesSnapshots = false;
        _world[4].Change = static report =>
        {
            report.SpareBytes = 55 * MiB;
            report.Regions.Clear();
        };

        _world.Start().Run(30);

        Assert.Equal(3, _world.PeersOn(4));
    }

    [Fact]
    public void MarginAboveTheLowMark_IsLeftToRepairs_WhichStopAtTheMark()
    {
        _world[4].Change = report =>
        {
            report.SpareBytes = -_world.PeersOn(4) * RegionBytes;
            report.MarginBytes = 35 * MiB;
        };
        _world.Start().Run(30);
        Assert.Equal(0, _world.PeersOn(4));

        _world.Kill(1);
        _world.Run((int)(PlacementOptions.Default.StoreDownMs / 1_000) + 60);

        Assert.Equal(3, _world.PeersOn(4));
        Assert.Equal(37, _world.PeersOn(1));
    }

    [Fact]
    public void TargetThatGetsFull_EndsTheMovesToIt()
    {
        bool isFull = false;
        _world[4].TakesSnapshots = false;
        _world[4].Change = report =>
        {
            report.DiskFull = isFull;
            report.Regions.Clear();
        };
        _world.Start().Run(5);
        Assert.Equal(8, _world.PeersOn(4));

        isFull = true;
        _world.Run(5);

        Assert.Equal(0, _world.PeersOn(4));
    }

    [Fact]
    public void Explain_NamesTheLabelThatAnEmptierStoreLacks()
    {
        _world[1].Change = static report => (report.DiskFull, report.SpareBytes) = (true, -1);
        _world[4].IsUp = false;
        _world.Start();
        for (ulong store = 1; store <= 3; store++)
        {
            var label = new ChangeStoreRequest { StoreId = store, Labels = { ["disk"] = "ssd" } };
            _world.Ask<ChangeStoreResponse>((driver, done) => driver.Ask(label, done));
        }

        var rules = new SetRulesRequest { Rules = new Rules { Required = { ["disk"] = "ssd" } } };
        _world.Ask<SetRulesResponse>((driver, done) => driver.Ask(rules, done));
        _world[4].IsUp = true;
        _world.Run(30);

        Explanation stuck = Assert.Single(ReasonsOfStore1(), static one => one.Reason == "no-emptier-store");
        Assert.Equal(
            "store 1 is running out of space; store 4 could take its peers if it had the label disk=ssd", stuck.Text);
        Assert.Equal("kvctl store label --store 4 disk=ssd", stuck.Next);
    }

    [Fact]
    public void Explain_AsksForNoStore_WhenOnlyTheSystemRegionIsLeft()
    {
        _world[1].Change = static report => (report.DiskFull, report.SpareBytes) = (true, -1_000 * MiB);
        _world.Cover().Start().Run(300);

        Assert.Equal([1UL], _world.Regions.Where(IsOnStore1).Select(static one => one.Region.Id));
        Assert.DoesNotContain(ReasonsOfStore1(), static one => one.Reason == "no-emptier-store");

        static bool IsOnStore1(RegionReport one) => one.Region.Peers.Any(static peer => peer.StoreId == 1);
    }

    private IList<Explanation> ReasonsOfStore1() => _world.Explain(new ExplainRequest { StoreId = 1 }).Explanations;
}
