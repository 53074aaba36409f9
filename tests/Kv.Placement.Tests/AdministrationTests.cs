using Kv.Base;
using Kv.Placement.Driver;
using Kv.Protocol.Placement.V1;
using Kv.Protocol.V1;

namespace Kv.Placement.Tests;

/// <summary>What administrators set, and what becomes of it when placement moves.</summary>
public class AdministrationTests
{
    [Fact]
    public void Setting_HoldsAtOnce_OutlivesTheDriver_AndKeepsItsHistory()
    {
        ObedientWorld world = new ObedientWorld(3).Start();
        Assert.Equal(("5", true), Value(Set(world, "placement.votersPerRegion", 5).Value!.Value));
        world.Start(term: 9);
        ConfigShowResponse shown = Show(world);
        Assert.Equal(("5", true), Value(Of(shown, "placement.votersPerRegion")));
        ConfigChange change = Assert.Single(shown.Changes);
        Assert.Equal(("placement.votersPerRegion", "3", "5"), (change.Name, change.Before, change.After));

        Assert.Equal(("3", false), Value(Set(world, "placement.votersPerRegion", null).Value!.Value));
        Assert.Equal(["", "5"], Show(world).Changes.Select(static one => one.After));
    }

    [Fact]
    public void SettingThatIsUnknownOrOutOfBounds_IsRefused_AndADryRunChangesNothing()
    {
        ObedientWorld world = new ObedientWorld(3).Start();
        Assert.Contains("no setting 'x'", Set(world, "x", 1).Refusal, StringComparison.Ordinal);
        Assert.Equal(
            "placement.votersPerRegion must be between 1 and 9, not 10",
            Set(world, "placement.votersPerRegion", 10).Refusal);
        Assert.Null(Set(world, "placement.votersPerRegion", 5, dryRun: true).Refusal);
        Assert.Equal(("3", false), Value(Of(Show(world), "placement.votersPerRegion")));
        world.World.ProposalsFail = true;
        Assert.Contains("try again", Set(world, "placement.votersPerRegion", 5).Refusal, StringComparison.Ordinal);
        Assert.Equal(("3", false), Value(Of(Show(world), "placement.votersPerRegion")));
    }

    [Fact]
    public void PausedScheduler_DoesNothing_UntilItIsResumed()
    {
        var world = new ObedientWorld(3);
        for (int i = 0; i < 6; i++)
        {
            world.Add(1, 2, 3);
        }

        world.Start();
        Pause(world, resume: false);
        world.Start(term: 9).Run(5);
        Assert.Equal(6, world.LedBy(1));
        Pause(world, resume: true);
        world.Run(3);
        Assert.Equal([2, 2, 2], new ulong[] { 1, 2, 3 }.Select(world.LedBy));
    }

    [Fact]
    public void Writes_CountForEachStoreWithAPeer_ReadsForTheLeadersAlone()
    {
        var world = new ObedientWorld(4);
        RegionReport first = world.Add(1, 2, 3);
        (first.RequestsPerSecond, first.WritesPerSecond) = (1_000, 400);
        RegionReport second = world.Add(2, 3, 4);
        (second.RequestsPerSecond, second.WritesPerSecond) = (300, 100);
        world.Start();
        Assert.Equal([(1_000, 600, 400), (300, 200, 500), (0, 0, 500), (0, 0, 100)], Loads(world));

        first.LeaderPeerId = first.Region.Peers[2].Id;
        first.Term++;
        world.Tell();
        Assert.Equal([(0, 0, 400), (300, 200, 500), (1_000, 600, 500), (0, 0, 100)], Loads(world));

        (first.RequestsPerSecond, first.WritesPerSecond) = (0, 0);
        (second.RequestsPerSecond, second.WritesPerSecond) = (0, 0);
        world.Tell();
        Assert.All(Loads(world), static load => Assert.Equal((0UL, 0UL, 0UL), load));
    }

    [Fact]
    public void DryRunOfAnOperator_LeavesPlacementsOwnTransferAlone()
    {
        var world = new ObedientWorld(4, new PlacementOptions { PeerMovesOpenMax = 0 });
        for (int i = 0; i < 6; i++)
        {
            world.Add(1, 2, 3);
        }

        world.Start();
        world.World.AdvanceMs(1_000);
        OperatorStatus open = world.World.Operators()[0];
        Assert.Equal("transfer-leader", open.Kind);
        var wish = new AddOperatorRequest
        {
            ChangePeers = new ChangePeersRequest
            {
                RegionId = open.RegionId,
                Changes = { new PeerChange { Kind = PeerChangeKind.AddVoter, StoreId = 4 } },
                DryRun = true,
            },
        };
        Answer<AddOperatorResponse> answer = world.Ask<AddOperatorResponse>((driver, done) => driver.Ask(wish, done));
        Assert.Null(answer.Refusal);
        Assert.Null(answer.Value!.Operator);
        Assert.Equal(open.Id, world.World.Operators()[0].Id);
        Assert.Empty(world.World.Operators(ended: true));
    }

    [Fact]
    public void StoreWithoutPeers_LeavesForGood_AndItsAddressIsFree()
    {
        var world = new ObedientWorld(4, new PlacementOptions { PeerMovesOpenMax = 0 });
        world.Add(1, 2, 3);
        world.Start().Run(1);
        Assert.Contains("this store's replicas are not all known", Remove(world, 4).Refusal, StringComparison.Ordinal);
        world.Cover().Start(term: 7).Run(1);
        Assert.Contains("holds 2 peers", Remove(world, 1).Refusal, StringComparison.Ordinal);
        Assert.Null(Remove(world, 4).Refusal);
        Assert.Equal(3, world.World.Status().Stores.Count);

        // Asked again, when the first answer was lost, it is still done.
        Assert.Null(Remove(world, 4).Refusal);
        world.World.Sent.Clear();
        world.Tell();
        Assert.Contains(world.World.Sent, static sent =>
            sent.Orders.Stores.Any(static store => store is { Id: 4, Incarnation: ulong.MaxValue }));
        Assert.DoesNotContain(world.World.Sent, static sent => sent.Store.Value == 4);

        world.Start(term: 9);
        Assert.Equal(3, world.World.Status().Stores.Count);
        JoinAnswer? joined = null;
        var request = new JoinRequest
        {
            Store = DriverWorld.Info(4),
            Attempt = 77,
            NewestProtocol = Protocol.ProtocolVersion.Newest,
        };
        world.World.Driver.Join(request, answer => joined = answer);
        world.World.Run();
        Assert.True(joined!.Value.Response!.StoreId > 4);
    }

    [Fact]
    public void MoveThatIsUnderWay_GoesOnWithTheNextDriver()
    {
        var world = new ObedientWorld(4);
        world.Add(1, 2, 3);
        world.Start().Run(1);
        Drain(world, 2);
        world.Run(1);
        Assert.Contains(world.Region(10).Region.Peers, static peer => peer.Role == PeerRole.Learner);
        world.Start(term: 9).Run(4);
        Assert.Equal([1UL, 3UL, 4UL], world.Region(10).Region.Peers.Select(static peer => peer.StoreId).Order());
        Assert.All(world.Region(10).Region.Peers, static peer => Assert.Equal(PeerRole.Voter, peer.Role));
        Assert.Contains(world.World.Operators(ended: true), static one => one.ReasonName == "resumed");
    }

    [Fact]
    public void NewPeerThatDies_CostsNoOldOne()
    {
        var world = new ObedientWorld(5);
        world.Add(1, 2, 3);
        world.Start().Run(1);
        Drain(world, 2);
        while (world.Region(10).Region.Peers.Count < 4)
        {
            world.Run(1);
        }

        // Its store is gone before the order to replace the old peer has come, and placement moves.
        world.World.Sent.Clear();
        ulong fresh = world.Region(10).Region.Peers.Single(static peer => peer.StoreId > 3).StoreId;
        world[fresh].IsUp = false;
        world.World.Driver.OnContact(new StoreId(fresh), silent: true);
        world.Start(term: 9);
        for (int second = 0; second < 40; second++)
        {
            world.Run(1);
            Assert.True(
                world.Region(10).Region.Peers.Count(peer => peer.Role == PeerRole.Voter && peer.StoreId != fresh) >= 3,
                $"{second} s: {world.Region(10).Region}");
        }

        Assert.DoesNotContain(world.Region(10).Region.Peers, peer => peer.StoreId == 2 || peer.StoreId == fresh);
    }

    [Fact]
    public void WishThatWasNotRecorded_NeverTakesEffectWithALaterOne()
    {
        var world = new ObedientWorld(4);
        world.Add(1, 2, 3);
        world.Cover().Start().Run(1);
        world.World.ProposalsFail = true;
        Assert.NotNull(world.Ask<RemoveStoreResponse>(
            static (driver, done) => driver.Ask(new RemoveStoreRequest { StoreId = 4 }, done)).Refusal);
        world.World.ProposalsFail = false;
        Assert.Null(world.Ask<ChangeStoreResponse>(static (driver, done) =>
            driver.Ask(new ChangeStoreRequest { StoreId = 4, Labels = { ["rack"] = "a" } }, done)).Refusal);
        Assert.Contains(world.World.Status().Stores, static store => store.Store.Id == 4);
        world.Start(term: 9);
        Assert.Contains(world.World.Status().Stores, static store => store.Store.Id == 4);
    }

    [Fact]
    public void CancelledChange_StaysCancelled_ThoughThatCouldNotBeRecordedAtOnce()
    {
        var world = new ObedientWorld(4);
        world.Add(1, 2, 3);
        world.Start().Run(1);
        var move = new ChangePeersRequest { RegionId = 10 };
        move.Changes.Add(new PeerChange { Kind = PeerChangeKind.AddVoter, StoreId = 4 });
        world.OrdersAreLost = true;
        world.World.Driver.ChangePeers(new RegionId(10), move.Changes, dryRun: false, static _ => { });
        world.World.Run();
        world.World.ProposalsFail = true;
        var cancel = new CancelOperatorRequest { OperatorId = Assert.Single(world.World.Operators()).Id };
        Answer<CancelOperatorResponse> answer =
            world.Ask<CancelOperatorResponse>((driver, done) => driver.Ask(cancel, done));
        Assert.Equal("cancelled by an administrator", answer.Value!.Operator.Failure);
        world.Run(2);
        world.World.ProposalsFail = false;
        world.Run(2);
        world.OrdersAreLost = false;
        world.Start(term: 9).Run(5);
        Assert.Equal([1UL, 2UL, 3UL], world.Region(10).Region.Peers.Select(static peer => peer.StoreId).Order());
    }

    [Fact]
    public void SilenceFromBeforeTheDriver_Counts_ButNotLessThanALease()
    {
        var world = new ObedientWorld(4, new PlacementOptions { StoreDownMs = 60_000 });
        world.Add(1, 2, 3);
        PlacementDriver next = world.World.NewDriver();
        next.OnContact(new StoreId(3), silent: true);
        next.RunOnce();
        world.Start().Run(1);
        world[3].IsUp = false;
        world.Run(55);
        world.World.MoveTo(next, term: 9);
        world.Tell();
        world.Run(8);
        Assert.Equal(0, world.PeersOn(4));
        world.Run(6);
        Assert.Equal((0, 1), (world.PeersOn(3), world.PeersOn(4)));
    }

    [Fact]
    public void DrainTakenBack_LeavesNoLearnerBehind()
    {
        var world = new ObedientWorld(4);
        world.Add(1, 2, 3);
        world.Start().Run(1);
        Drain(world, 2);
        world.Run(1);
        Drain(world, 2, undo: true);

        // The order to replace the old peer is on its way: the new one votes when it shall be removed, and stays.
        for (int second = 0; second < 12; second++)
        {
            world.Run(1);
            Assert.True(
                world.Region(10).Region.Peers.Count(static peer => peer.Role == PeerRole.Voter) >= 3,
                $"{second} s: {world.Region(10).Region}");
        }

        Assert.Equal(3, world.Region(10).Region.Peers.Count);
    }

    [Fact]
    public void SilentStore_DoesNotHoldUpANewDriver()
    {
        var world = new ObedientWorld(3);
        world.Add(1, 2, 3);
        world.Add(1, 2, 3);
        world[3].IsUp = false;
        world.World.Driver.OnContact(new StoreId(3), silent: true);
        world.Start();
        Assert.True(world.World.Status().Complete);
        world.Run(1);
        Assert.Equal(1, world.LedBy(2));
    }

    [Fact]
    public void RegionList_OfANewPlacement_WaitsUntilTheStoresHaveReported()
    {
        var world = new DriverWorld();
        world.TakeOver(term: 1);
        RegionListResponse? list = null;

        world.Driver.Ask(new RegionListRequest(), answer => list = answer.Value);
        world.AdvanceMs(100);
        Assert.Null(list);

        world.ReportAll(DriverWorld.Region(10, "", "", leaderStore: 1));
        world.AdvanceMs(1_000);
        Assert.Equal(10UL, Assert.Single(list!.Regions).Region.Id);
    }

    [Fact]
    public void RegionList_GoesPageByPage_AndNamesEachOnce()
    {
        var world = new ObedientWorld(3);
        for (int i = 0; i < 7; i++)
        {
            world.Add(1, 2, 3);
        }

        world.Start();
        var seen = new List<ulong>();
        var request = new RegionListRequest { Limit = 3 };
        for (bool more = true; more;)
        {
            RegionListResponse page = world.Ask<RegionListResponse>((driver, done) => driver.Ask(request, done)).Value!;
            seen.AddRange(page.Regions.Select(static region => region.Region.Id));
            request.StartKey = page.NextKey;
            more = page.More;
        }

        Assert.Equal([10UL, 11, 12, 13, 14, 15, 16], seen);
    }

    private static IEnumerable<(ulong Requests, ulong Reads, ulong Writes)> Loads(ObedientWorld world) =>
        world.World.Status().Stores.Select(
            static store => (store.RequestsPerSecond, store.ReadsPerSecond, store.WritesPerSecond));

    private static (string Value, bool Set) Value(ConfigValue value) => (value.Value, value.Set);

    private static ConfigValue Of(ConfigShowResponse shown, string name) =>
        shown.Values.Single(value => value.Name == name);

    private static ConfigShowResponse Show(ObedientWorld world) => world.Ask<ConfigShowResponse>(
        static (driver, done) => driver.Ask(new ConfigShowRequest { History = true }, done)).Value!;

    private static Answer<ConfigSetResponse> Set(ObedientWorld world, string name, long? value, bool dryRun = false) =>
        world.Ask<ConfigSetResponse>((driver, done) => driver.Set(name, value, dryRun, done));

    private static Answer<RemoveStoreResponse> Remove(ObedientWorld world, ulong store) =>
        world.Ask<RemoveStoreResponse>(
            (driver, done) => driver.Ask(new RemoveStoreRequest { StoreId = store }, done));

    private static void Drain(ObedientWorld world, ulong store, bool undo = false) => Assert.Null(
        world.Ask<DrainStoreResponse>(
            (driver, done) => driver.Ask(new DrainStoreRequest { StoreId = store, Undo = undo }, done)).Refusal);

    private static void Pause(ObedientWorld world, bool resume)
    {
        var request = new PauseSchedulerRequest { Name = "balance-leaders", Resume = resume };
        Answer<PauseSchedulerResponse> answer =
            world.Ask<PauseSchedulerResponse>((driver, done) => driver.Ask(request, done));
        Assert.Equal(!resume, answer.Value!.Scheduler.Paused);
    }
}
