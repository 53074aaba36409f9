using Kv.Base;
using Kv.Protocol;
using Kv.Protocol.Placement.V1;
using Kv.Protocol.V1;

namespace Kv.Placement.Tests;

/// <summary>What an administrator asks for at a bad moment waits for its turn, within the caller's timeout.</summary>
public class WaitingWishTests
{
    private static readonly RegionId Id = new(10);

    public static TheoryData<string, string> Moments()
    {
        var moments = new TheoryData<string, string>();
        foreach (string wish in (string[])["split", "merge", "peers", "transfer", "operator"])
        {
            moments.Add(wish, "joint");
            moments.Add(wish, "electing");
        }

        return moments;
    }

    [Theory]
    [MemberData(nameof(Moments))]
    public void Wish_OfAnUnsettledRegion_IsBegunWhenThatHasSettled(string wish, string moment)
    {
        DriverWorld world = World(Left(moment));
        List<string?> answers = Ask(world, wish);
        Pass(world, Left(moment), seconds: 3);
        Assert.Empty(answers);
        Assert.Empty(world.Operators());

        Pass(world, Left(confVersion: 2), seconds: 1);
        Assert.Single(world.Operators(), static one => one.Asked);
        Assert.All(answers, Assert.Null);
    }

    [Theory]
    [InlineData("joint", "the peers of region 10 are being changed")]
    [InlineData("electing", "region 10 has no known leader")]
    public void Wish_OfARegionThatDoesNotSettle_IsRefusedByName(string moment, string refusal)
    {
        DriverWorld world = World(Left(moment));
        List<string?> answers = Ask(world, "split");
        Pass(world, Left(moment), seconds: 7);
        Assert.Empty(answers);

        Pass(world, Left(moment), seconds: 2);
        Assert.Equal([refusal], answers);
        Assert.Empty(world.TakeSplits());
    }

    [Theory]
    [InlineData("split")]
    [InlineData("merge")]
    [InlineData("peers")]
    [InlineData("transfer")]
    public void Wish_ThatWaitsWhenPlacementMoves_IsSentOn(string wish)
    {
        DriverWorld world = World(Left("joint"));
        List<string?> answers = Ask(world, wish);

        world.TakeOver(4);

        Assert.Equal([Answer.NotHere], answers);
    }

    [Fact]
    public void Split_OvertakenByAChangeOfPeers_IsOrderedForTheNewEpoch()
    {
        DriverWorld world = World(Left());
        List<string?> answers = Ask(world, "split");
        Assert.Single(world.TakeSplits());

        Pass(world, Left(confVersion: 2), seconds: 1);

        Assert.Empty(answers);
        Assert.Equal(2UL, Assert.Single(world.TakeSplits()).Order.Epoch.ConfVersion);
    }

    /// <summary>A new order would split the region twice, if a copy of the first is what keeps it busy.</summary>
    [Fact]
    public void Split_RefusedForNow_IsOrderedAgainAsItWas()
    {
        DriverWorld world = World(Left());
        List<string?> answers = Ask(world, "split");
        SplitOrder first = Assert.Single(world.TakeSplits()).Order;

        world.Refuse(1, first.OperatorId, "a view of region 10 opens", passes: true);
        Pass(world, Left(), seconds: 3);

        Assert.Empty(answers);
        Assert.Equal(first, Assert.Single(world.TakeSplits()).Order);
    }

    [Fact]
    public void Transfer_OvertakenByAnElection_IsOrderedOfTheNewLeader()
    {
        DriverWorld world = World(Left());
        List<string?> answers = Ask(world, "transfer");
        Assert.Equal(1UL, Assert.Single(world.TakeTransfers()).Store.Value);

        Pass(world, DriverWorld.Region(10, "", "m", leaderStore: 3, term: 6), seconds: 1);
        Assert.Equal(3UL, Assert.Single(world.TakeTransfers(), static one => one.Order.RegionId == 10).Store.Value);
        Pass(world, DriverWorld.Region(10, "", "m", leaderStore: 2, term: 7), seconds: 1);

        Assert.Equal([null], answers);
    }

    [Theory]
    [InlineData("split")]
    [InlineData("merge")]
    [InlineData("peers")]
    [InlineData("transfer")]
    [InlineData("operator")]
    public void Wish_BehindAnother_WaitsForItsWholeTimeout_AndBeginsAsSoonAsThatEnds(string wish)
    {
        DriverWorld world = World(Left());
        ulong first = Occupy(world);
        List<string?> answers = Ask(world, wish, new CallerWait(TimeSpan.FromMinutes(1), CancellationToken.None));
        Pass(world, Left(), seconds: 50);
        Assert.Empty(answers);

        Cancel(world, first);

        Assert.NotEqual(first, Assert.Single(world.Operators(), static one => one.Asked).Id);
        Assert.All(answers, Assert.Null);
    }

    [Fact]
    public void Wishes_TakeTheirTurnsInOrder_AndOneWhoseCallerHasGoneIsDropped()
    {
        DriverWorld world = World(Left());
        ulong first = Occupy(world);
        using var gone = new CancellationTokenSource();
        Ask(world, "peers", new CallerWait(null, gone.Token));
        Ask(world, "split");
        Ask(world, "transfer");
        gone.Cancel();

        Cancel(world, first);
        OperatorStatus second = Assert.Single(world.Operators());
        Cancel(world, second.Id);

        Assert.Equal(("split", "transfer-leader"), (second.Kind, Assert.Single(world.Operators()).Kind));
    }

    [Fact]
    public void Wish_WhoseTurnDoesNotCome_IsToldWhatIsInItsWay_BeforeItsTimeout()
    {
        DriverWorld world = World(Left());
        Occupy(world);
        List<string?> answers = Ask(world, "split", new CallerWait(TimeSpan.FromSeconds(4), CancellationToken.None));

        Pass(world, Left(), seconds: 3);

        Assert.Equal(["region 10 is having its peers changed already"], answers);
    }

    [Fact]
    public void Wish_WithATimeoutBelowARound_IsAnsweredInTime()
    {
        DriverWorld world = World(Left());
        Occupy(world);
        List<string?> answers = Ask(world, "transfer", new CallerWait(TimeSpan.FromMilliseconds(400), default));

        world.AdvanceMs(300);

        Assert.Equal(["region 10 is having its peers changed already"], answers);
    }

    [Fact]
    public void Wish_AfterPlacementHasMoved_WaitsForTheChangeThatWasUnderWay()
    {
        DriverWorld world = World(Left());
        Occupy(world);
        world.MoveTo(world.NewDriver(), term: 4);
        world.ReportAll(Left(), DriverWorld.Region(11, "m", "", leaderStore: 2));

        List<string?> answers = Ask(world, "split");
        Pass(world, Left(), seconds: 3);

        Assert.Empty(answers);
        Assert.Equal("change-peers", Assert.Single(world.Operators()).Kind);
    }

    /// <summary>Begins a change of peers that no store carries out, and returns its operator.</summary>
    private static ulong Occupy(DriverWorld world)
    {
        PeerChange removal = new() { Kind = PeerChangeKind.Remove, StoreId = 3 };
        world.Driver.ChangePeers(Id, [removal], dryRun: false, static _ => { });
        return Assert.Single(world.Operators()).Id;
    }

    private static void Cancel(DriverWorld world, ulong id) => Assert.Null(world.Ask<CancelOperatorResponse>(
        (driver, done) => driver.Ask(new CancelOperatorRequest { OperatorId = id }, done)).Refusal);

    private static RegionReport Left(string moment = "", ulong confVersion = 1)
    {
        RegionReport region = DriverWorld.Region(10, "", "m", leaderStore: moment == "electing" ? 0UL : 1);
        region.Region.Epoch.ConfVersion = confVersion;
        region.Region.Peers[2].Role = moment == "joint" ? PeerRole.IncomingVoter : PeerRole.Voter;
        return region;
    }

    private static DriverWorld World(RegionReport left)
    {
        var world = new DriverWorld();
        world.TakeOver(3);
        Pass(world, left, seconds: 1);
        return world;
    }

    private static void Pass(DriverWorld world, RegionReport left, int seconds)
    {
        for (int i = 0; i < seconds; i++)
        {
            world.ReportAll(left, DriverWorld.Region(11, "m", "", leaderStore: 2));
            world.AdvanceMs(1_000);
        }
    }

    /// <summary>The refusals that it is answered with, now and later; null = done.</summary>
    private static List<string?> Ask(DriverWorld world, string wish, CallerWait wait = default)
    {
        List<string?> answers = [];
        switch (wish)
        {
            case "split":
                world.Driver.SplitRegion(
                    Id, [KeySpace.ToInternal("c"u8)], 0, dryRun: false, told => answers.Add(told.Refusal), wait: wait);
                break;
            case "merge":
                world.Driver.MergeRegions(new RegionId(11), Id, dryRun: false, told => answers.Add(told.Refusal), wait);
                break;
            case "peers":
                PeerChange removal = new() { Kind = PeerChangeKind.Remove, StoreId = 2 };
                world.Driver.ChangePeers(Id, [removal], dryRun: false, told => answers.Add(told.Refusal), wait);
                break;
            case "transfer":
                world.Driver.TransferLeader(Id, new StoreId(2), dryRun: false, told => answers.Add(told.Refusal), wait);
                break;
            default:
                var request = new AddOperatorRequest { SplitRegion = new SplitRegionRequest { RegionId = Id.Value } };
                world.Driver.Ask(request, told => answers.Add(told.Refusal), wait);
                break;
        }

        world.Run();
        return answers;
    }
}
