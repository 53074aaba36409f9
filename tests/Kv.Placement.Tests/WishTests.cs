using Google.Protobuf;
using Kv.Base;
using Kv.Protocol.Placement.V1;
using Kv.Protocol.V1;
using static Kv.Placement.Tests.DriverWorld;

namespace Kv.Placement.Tests;

/// <summary>
/// What people ask for is refused when it cannot be, by a dry run as by the wish itself, and does not fail because
/// placement is moving a leader at that moment.
/// </summary>
public class WishTests
{
    private DriverWorld _world = new();

    /// <summary>Six neighbours from key "a" on, all led by store 1.</summary>
    private readonly RegionReport[] _regions =
        [.. Enumerable.Range(0, 6).Select(static i => Region(10 + (ulong)i, Key(i), Key(i + 1), leaderStore: 1))];

    public WishTests() => Start(PlacementOptions.Default);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void SilentStore_GetsNoLeader_AndKeepsRegionsFromBeingMerged(bool dryRun)
    {
        Start(new PlacementOptions { TransfersPerRoundMax = 0 });
        _world.Driver.OnContact(new StoreId(3), silent: true);

        Assert.Equal("store 3 is unreachable", Transfer(10, 3, dryRun)!.Value.Refusal);
        Assert.StartsWith(
            "store 3 is unreachable: regions are merged", Merge(10, 11, dryRun), StringComparison.Ordinal);
        Assert.Empty(_world.Operators());
    }

    /// <summary>Who led it last would refuse the order, and only that after a while.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void RegionWithoutAMajority_ChangesNothing_AndSaysWhyAtOnce(bool dryRun)
    {
        _world.Driver.OnContact(new StoreId(2), silent: true);
        _world.Driver.OnContact(new StoreId(3), silent: true);
        const string Why =
            "region 10: 2 of its 3 voters are corrupt or on unreachable stores: the region has no quorum";

        var peer = new PeerChange { Kind = PeerChangeKind.Remove, StoreId = 3 };
        var change = new ChangePeersRequest { RegionId = 10, DryRun = dryRun, Changes = { peer } };
        Assert.Equal(Why, Add(new AddOperatorRequest { ChangePeers = change }).Refusal);
        var split = new SplitRegionRequest { RegionId = 10, DryRun = dryRun };
        Assert.Equal(Why, Add(new AddOperatorRequest { SplitRegion = split }).Refusal);
        Assert.Empty(_world.Operators());
    }

    [Fact]
    public void DryRunOfATransfer_TellsWhoLeads_AndMovesNothing()
    {
        Assert.Equal(new TransferResult(null, new StoreId(1), 5), Transfer(10, 2, dryRun: true));
        Assert.Empty(_world.Operators());
        Assert.Empty(_world.TakeTransfers());
    }

    [Fact]
    public void LeaderThatPlacementMoves_IsWaitedFor_AndNoReasonForADryRunToRefuse()
    {
        (ulong region, ulong to) = AwaitOwnMove();
        ulong third = 5 - to;

        Assert.Null(Transfer(region, third, dryRun: true)!.Value.Refusal);
        Assert.Null(Merge(region, 0, dryRun: true));
        Assert.Equal("transfer-leader", Operator(region)!.Kind);
        TransferResult? result = null;
        _world.Driver.TransferLeader(new RegionId(region), new StoreId(third), dryRun: false, told => result = told);
        _world.Run();
        Assert.Empty(_world.TakeTransfers());

        Tell(region, to);
        Assert.Equal(to, Assert.Single(_world.TakeTransfers(), one => one.Order.RegionId == region).Store.Value);
        Assert.Null(result);
        Tell(region, third);
        Assert.Equal((null, new StoreId(third)), (result!.Value.Refusal, result.Value.LeaderStore));
    }

    [Fact]
    public void OperatorThatIsAskedFor_BeginsAtOnce_ThoughPlacementMovesALeaderOfIt()
    {
        (ulong region, _) = AwaitOwnMove();
        ulong neighbour = region == 10 ? 11 : region - 1;
        var merge = new MergeRegionsRequest { RegionId = neighbour, IntoRegionId = region };

        Assert.Equal("merge", Add(new AddOperatorRequest { MergeRegions = merge }).Value!.Operator.Kind);
    }

    [Fact]
    public void SplitThatIsAskedForByKeyAlone_FindsItsRegion()
    {
        var split = new SplitRegionRequest { SplitKeys = { ByteString.CopyFromUtf8("cc") } };
        Assert.Equal(12UL, Add(new AddOperatorRequest { SplitRegion = split }).Value!.Operator.RegionId);

        split.SplitKeys[0] = ByteString.CopyFromUtf8("z");
        Assert.Contains("name a region", Add(new AddOperatorRequest { SplitRegion = split }).Refusal,
            StringComparison.Ordinal);
    }

    private void Start(PlacementOptions options)
    {
        _world = new DriverWorld(options: options);
        _world.TakeOver(3);
        _world.ReportAll(_regions);
        _world.Sent.Clear();
    }

    private static string Key(int i) => $"{(char)('a' + i)}";

    /// <summary>A leader that placement has begun to move, and to where.</summary>
    private (ulong Region, ulong To) AwaitOwnMove()
    {
        _world.AdvanceMs(1_100);
        TransferOrder order = _world.TakeTransfers()[0].Order;
        return (order.RegionId, order.ToPeerId - (order.RegionId * 10));
    }

    private OperatorStatus? Operator(ulong region) =>
        _world.Operators().SingleOrDefault(one => one.RegionId == region);

    private void Tell(ulong region, ulong leader)
    {
        RegionReport told = _regions[region - 10];
        told.LeaderPeerId = (region * 10) + leader;
        told.Term++;
        _world.Report(leader, full: false, stopping: false, told);
    }

    private Answer<AddOperatorResponse> Add(AddOperatorRequest wish) =>
        _world.Ask<AddOperatorResponse>((driver, done) => driver.Ask(wish, done));

    private TransferResult? Transfer(ulong region, ulong store, bool dryRun)
    {
        TransferResult? result = null;
        _world.Driver.TransferLeader(new RegionId(region), new StoreId(store), dryRun, told => result = told);
        _world.Run();
        return result;
    }

    private string? Merge(ulong region, ulong into, bool dryRun)
    {
        MergeResult? result = null;
        _world.Driver.MergeRegions(new RegionId(region), new RegionId(into), dryRun, told => result = told);
        _world.Run();
        return result!.Value.Refusal;
    }
}
