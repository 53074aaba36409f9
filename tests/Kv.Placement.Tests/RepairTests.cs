using Kv.Base;
using Kv.Protocol.V1;

namespace Kv.Placement.Tests;

/// <summary>A peer that is lost is made anew, whatever stands in the way of the first attempt.</summary>
public class RepairTests
{
    private const ulong MiB = 1 << 20;

    private static PlacementOptions Quick => new() { StoreDownMs = 12_000, PeersTimeoutMs = 10_000 };

    /// <summary>It goes on reporting; only its heartbeats have stopped (Progress law).</summary>
    [Fact]
    public void StoreWhoseDiskHangs_IsReplacedWhenItIsDown_AndSaidToHang()
    {
        ObedientWorld world = World(4, [1, 2, 3]);
        world[3].Change = static report => report.Stopping = report.Stalled = true;
        world.World.Driver.OnContact(new StoreId(3), silent: true);
        world.Run(10);
        Assert.Equal([1, 2, 3], Voters(world, 10));
        Assert.Equal(["stalled"], world.World.Status().Stores[2].Troubles);
        Assert.Contains("store-stalled", world.Explain(new ExplainRequest { StoreId = 3 }).Explanations.Select(
            static one => one.Reason));
        world.Run(10);
        Assert.Equal([1, 2, 4], Voters(world, 10));
        Assert.Equal(["down", "stalled"], world.World.Status().Stores[2].Troubles);
    }

    /// <summary>Nobody waits for a store that will never be heard again.</summary>
    [Fact]
    public void StoreThatRecoveryWentOnWithout_IsReplacedAtOnce_AndLeavesTheList()
    {
        var world = new ObedientWorld(4, Quick);
        world.Add(1, 2, 3);
        world.Cover().Start();
        world.Kill(3);
        world.Run(2);
        Assert.Equal([1, 2, 3], Voters(world, 10));

        world.World.Lost.Add(3);
        world.Run(5);
        Assert.Equal([1, 2, 4], Voters(world, 10));
        Assert.Equal([1UL, 2, 4], world.World.Status().Stores.Select(static store => store.Store.Id));
    }

    /// <summary>The repair of one loss must not make way for that of the other.</summary>
    [Theory]
    [InlineData("lost", false)]
    [InlineData("lost", true)]
    [InlineData("replaced", false)]
    [InlineData("drained", false)]
    [InlineData("down", true)]
    public void TwoOfFiveVotersLost_AreMadeAnew_OneAfterTheOther(string how, bool placementMoves)
    {
        var world = new ObedientWorld(7, Quick with { VotersPerRegion = 5, PeersTimeoutMs = 60_000 });
        world.Add(1, 2, 3, 4, 5);
        world.Start().Run(2);
        world[6].TakesSnapshots = world[7].TakesSnapshots = false;
        foreach (ulong store in (ulong[])[4, 5])
        {
            if (how == "drained")
            {
                Drain(world, store);
            }

            world.Kill(store);
            if (how == "lost")
            {
                world.World.Lost.Add(store);
            }
            else if (how == "replaced")
            {
                JoinAnswer joined = world.Join(DriverWorld.Info(store).PeerAddress, attempt: store);
                world[joined.Response!.StoreId].TakesSnapshots = false;
            }
        }

        world.Run(how is "down" or "drained" ? 20 : 5);
        if (placementMoves)
        {
            world.Start(term: 9).Run(2);
        }

        // So long does each snapshot take.
        world.Run(12);
        Assert.Equal("urgent", Assert.Single(world.World.Operators()).Priority);
        foreach (StoreStatus store in world.World.Status().Stores)
        {
            world[store.Store.Id].TakesSnapshots = true;
        }

        world.Run(20);
        Assert.DoesNotContain(4UL, Voters(world, 10));
        Assert.DoesNotContain(5UL, Voters(world, 10));
        Assert.Equal(5, Voters(world, 10).Length);
        Assert.DoesNotContain(
            world.World.Operators(ended: true), static one => one is { Priority: "urgent", Failure.Length: > 0 });
    }

    /// <summary>Nothing can replace the damaged one then: only people can choose to go on with the last copy.</summary>
    [Theory]
    [InlineData(1, "start these stores again; if they are permanently lost (add --surely-off if their machines are "
        + "off): "
        + "kvctl unsafe recover --failed-stores 1 --dry-run")]
    [InlineData(0, "kvctl unsafe recover --dry-run")]
    public void MostVotersDamagedOrSilent_IsSaidWithWhatIsLeftToDo(int silent, string next)
    {
        ObedientWorld world = World(4, [1, 2, 3]);
        foreach (ulong store in ((ulong[])[1, 3]).Skip(silent))
        {
            world[store].Change = report => report.StoppedPeers.Add(new Protocol.Placement.V1.StoppedPeer
            {
                RegionId = 10,
                PeerId = 10_000 + store,
                Reason = "its log is damaged",
            });
        }

        world[1].IsUp = silent == 0;
        world.OrdersAreLost = true;
        world.Run(11);
        Explanation lost = world.Explain(new ExplainRequest { RegionId = 10 }).Explanations.Single(
            static one => one.Reason == "majority-lost");
        Assert.StartsWith(
            "2 of its 3 voters are corrupt or on unreachable stores", lost.Text, StringComparison.Ordinal);
        Assert.Equal(next, lost.Next);
    }

    /// <summary>The transfer cannot succeed, and a script that repeats it must not keep the region occupied.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(7)]
    public void LeaderTransfer_ToAPeerThatStops_FailsWithTheCause_AndDoesNotDelayItsRepair(int secondsUntilStop)
    {
        ObedientWorld world = World(4, [1, 2, 3]);
        world.LeadersStay = true;
        var refusals = new List<string?>();
        void Transfer() => world.World.Driver.TransferLeader(
            new RegionId(10), new StoreId(3), dryRun: false, result => refusals.Add(result.Refusal));

        Transfer();
        world.Run(secondsUntilStop);
        world[3].Change = static report => report.StoppedPeers.Add(
            new Protocol.Placement.V1.StoppedPeer { RegionId = 10, PeerId = 10_003, Reason = "its log is corrupt" });
        world.Tell();
        Transfer();
        world.Run(1);

        Assert.Equal(2, refusals.Count);
        Assert.EndsWith("on store 3 has stopped: its log is corrupt", refusals[1], StringComparison.Ordinal);
        world.Run(5);
        Assert.DoesNotContain(world.Region(10).Region.Peers, static peer => peer.Id == 10_003);
    }

    /// <summary>When the region has left all the stores that the peer knows, it can ask nobody else.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void StoreWithAPeerThatWasRemoved_IsToldWhomToAsk(bool hasStopped)
    {
        ObedientWorld world = World(4, [1, 2, 3]);
        world[4].Change = report =>
        {
            if (hasStopped)
            {
                report.StoppedPeers.Add(
                    new Protocol.Placement.V1.StoppedPeer { RegionId = 10, PeerId = 7, Reason = "its log is damaged" });
                return;
            }

            Protocol.Placement.V1.RegionReport old = world.Region(10).Clone();
            old.Region.Epoch.ConfVersion = 0;
            report.Regions.Add(old);
        };
        world.World.Sent.Clear();
        world.Tell();

        Assert.Equal(
            [(4UL, 10UL)],
            world.World.Sent.SelectMany(static sent => sent.Orders.LeftRegions.Select(
                region => (sent.Store.Value, region.Id))));
    }

    /// <summary>Its store is up, and waits for nothing: with no other free it gets the new one itself.</summary>
    [Theory]
    [InlineData(4, 1, new ulong[] { 1, 2, 4 })]
    [InlineData(3, 2, new ulong[] { 1, 2, 3 })]
    public void PeerThatHasStopped_IsReplacedAtOnce_OnItsOwnStoreIfThereIsNoOther(
        int stores, int operators, ulong[] voters)
    {
        ObedientWorld world = World(stores, [1, 2, 3]);
        ulong stopped = world.Region(10).Region.Peers.Single(static peer => peer.StoreId == 3).Id;
        world[3].Change = report => report.StoppedPeers.Add(
            new Protocol.Placement.V1.StoppedPeer { RegionId = 10, PeerId = stopped, Reason = "its log is damaged" });
        world.Run(6);
        Assert.Equal(voters, Voters(world, 10));
        Assert.DoesNotContain(world.Region(10).Region.Peers, peer => peer.Id == stopped);
        Assert.Equal(operators, world.World.Operators(ended: true).Count);
        Assert.Contains(
            "its peer on store 3 has stopped: its log is damaged",
            world.World.Operators(ended: true).Select(static one => one.Reason));
    }

    /// <summary>Its store cannot tell which peers it had, and takes none whose id may be of one of them.</summary>
    [Fact]
    public void StoreThatForgotPeers_IsToldWhichIdsAreNew_AndGetsOnlySuch()
    {
        ObedientWorld world = World(3, [1, 2, 3]);
        ulong stopped = world.Region(10).Region.Peers.Single(static peer => peer.StoreId == 3).Id;
        ulong firstNew = 0;
        world[3].Change = report =>
        {
            report.ForgotPeers = firstNew == 0;
            report.StoppedPeers.Add(
                new Protocol.Placement.V1.StoppedPeer { RegionId = 10, PeerId = stopped, Reason = "forgotten" });
        };
        for (int i = 0; i < 10; i++)
        {
            world.Run(1);
            firstNew = Math.Max(firstNew, world.World.Sent.Where(static sent => sent.Store.Value == 3)
                .Select(static sent => sent.Orders.FirstNewPeer).DefaultIfEmpty().Max());
        }

        Assert.True(firstNew > stopped, $"{firstNew} is not new");
        ulong next = world.Region(10).Region.Peers.Single(static peer => peer.StoreId == 3).Id;
        Assert.True(next >= firstNew, $"peer {next} is not of the ids from {firstNew} on");
    }

    /// <summary>An administrator wanted it, and there is no other store for it.</summary>
    [Fact]
    public void LearnerThatHasStopped_IsRemoved()
    {
        ObedientWorld world = World(4, [1, 2, 3]);
        var learner = new Peer { Id = 10_104, StoreId = 4, Role = PeerRole.Learner };
        world.Region(10).Region.Peers.Add(learner);
        world.Region(10).Region.Epoch.ConfVersion++;
        world[4].Change = report => report.StoppedPeers.Add(new Protocol.Placement.V1.StoppedPeer
        {
            RegionId = 10,
            PeerId = learner.Id,
            Reason = "its log is damaged",
        });
        world.Run(6);
        Assert.Equal([1, 2, 3], world.Region(10).Region.Peers.Select(static peer => peer.StoreId));
    }

    /// <summary>
    /// The peer that makes the region whole again stops before it votes, and there is no other store for it.
    /// </summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void NewPeerThatHasStopped_IsReplacedAtOnce(bool placementMoves)
    {
        ObedientWorld world = World(3, [1, 2]);
        world[3].TakesSnapshots = false;
        world.Run(3);
        Peer first = world.Region(10).Region.Peers.Single(static peer => peer.StoreId == 3);
        Assert.Equal(PeerRole.Learner, first.Role);

        world[3].Change = report => report.StoppedPeers.Add(new Protocol.Placement.V1.StoppedPeer
        {
            RegionId = 10,
            PeerId = first.Id,
            Reason = "its log is damaged",
        });
        if (placementMoves)
        {
            world.Start(term: 4);
        }

        world.Run(5);
        Assert.DoesNotContain(world.Region(10).Region.Peers, peer => peer.Id == first.Id);
        world[3].TakesSnapshots = true;
        world.Run(20);
        Assert.Equal([1, 2, 3], Voters(world, 10));
    }

    /// <summary>Store 4 is the emptiest, and is so because nothing fits there.</summary>
    [Fact]
    public void StoreWithoutRoomForTheRegion_IsNotChosen()
    {
        ObedientWorld world = World(5, [1, 2, 3], [2, 3, 5]);
        world[4].Change = static report => (report.FreeBytes, report.DataBytes) = (100 * MiB, MiB);
        world.Region(10).Bytes = world.Region(11).Bytes = 60 * MiB;
        world.Tell();
        world[1].IsUp = false;
        world.Run(20);
        Assert.Equal([2, 3, 5], Voters(world, 10));
        Assert.DoesNotContain(world.World.Operators(ended: true), static one => one.What.Contains("on store 4"));
    }

    [Fact]
    public void DrainWithoutRoomAnywhere_SaysSo()
    {
        ObedientWorld world = World(4, [1, 2, 3]);
        world[4].Change = static report => (report.FreeBytes, report.DataBytes) = (100 * MiB, MiB);
        world.Region(10).Bytes = 60 * MiB;
        world.Tell();
        Drain(world, 1);
        world.Run(2);
        Assert.Equal(
            "no other eligible store has enough free space for one of its regions: add a store",
            world.World.Status().Stores[0].Drain.Blocked);
        world[4].Change = static report => (report.FreeBytes, report.DataBytes) = (200 * MiB, MiB);
        world.Run(70);
        Assert.Equal([2, 3, 4], Voters(world, 10));
    }

    /// <summary>With two empty stores the first of them would be chosen again and again.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void StoreThatGetsNoPeerDone_IsTheLastChoiceForAWhile(bool hasLearner)
    {
        ObedientWorld world = World(5, [1, 2, 3]);
        if (hasLearner)
        {
            AddLearner(world);
        }

        world[4].TakesSnapshots = false;
        world[1].IsUp = false;
        world.Run(60);
        Assert.Equal([2, 3, 5], Voters(world, 10));

        // It is tried again where there is no other.
        world[5].IsUp = false;
        world[4].TakesSnapshots = true;
        world.Run(30);
        Assert.Equal([2, 3, 4], Voters(world, 10));
    }

    [Theory]
    [InlineData(4, true, new ulong[] { 2, 3, 4 })]
    [InlineData(5, true, new ulong[] { 2, 3, 4 })]
    [InlineData(4, false, new ulong[] { 2, 3, 4 })]
    [InlineData(5, false, new ulong[] { 2, 3, 5 })]
    public void LearnerThatIsThere_TakesThePlaceOfALostPeer_OrOfOneWithoutAnother(
        int stores, bool isLost, ulong[] voters)
    {
        ObedientWorld world = World(stores, [1, 2, 3]);
        AddLearner(world);
        if (isLost)
        {
            world[1].IsUp = false;
        }
        else
        {
            Drain(world, 1);
        }

        world.Run(20);
        Assert.Equal(voters, Voters(world, 10));
    }

    [Fact]
    public void StoreWhoseRemovalIsBeingRecorded_GetsNoPeers()
    {
        var world = new ObedientWorld(4, Quick);
        world.Add(1, 2, 3);
        world.Cover();
        world.Start();
        var pause = new PauseSchedulerRequest { Name = "balance-peers" };
        Assert.Null(world.Ask<PauseSchedulerResponse>((driver, done) => driver.Ask(pause, done)).Refusal);
        world.World.ProposalsHang = true;
        world.World.Driver.Ask(new RemoveStoreRequest { StoreId = 4 }, static answer => Assert.Null(answer.Refusal));
        world.Kill(1);
        world.Run(20);
        Assert.Empty(world.World.Operators());
        ChangePeersResult? asked = null;
        var change = new PeerChange { Kind = PeerChangeKind.AddLearner, StoreId = 4 };
        world.World.Driver.ChangePeers(new RegionId(10), [change], dryRun: true, result => asked = result);
        world.World.Run();
        Assert.Equal("store 4 is being removed", asked!.Value.Refusal);
    }

    /// <summary>Region 10, 11, … on these stores, led by the second of each.</summary>
    private static ObedientWorld World(int stores, params ulong[][] regions)
    {
        var world = new ObedientWorld(stores, Quick);
        foreach (ulong[] peers in regions)
        {
            LedBy(world.Add(peers), peers[1]);
        }

        return world.Start();
    }

    private static void LedBy(Protocol.Placement.V1.RegionReport region, ulong leader) =>
        region.LeaderPeerId = region.Region.Peers.Single(peer => peer.StoreId == leader).Id;

    /// <summary>One of region 10, on store 4.</summary>
    private static void AddLearner(ObedientWorld world)
    {
        Region region = world.Region(10).Region;
        region.Peers.Add(new Peer { Id = 77, StoreId = 4, Role = PeerRole.Learner });
        region.Epoch.ConfVersion++;
        world.Tell();
    }

    private static void Drain(ObedientWorld world, ulong store)
    {
        var request = new DrainStoreRequest { StoreId = store };
        Assert.Null(world.Ask<DrainStoreResponse>((driver, done) => driver.Ask(request, done)).Refusal);
    }

    private static ulong[] Voters(ObedientWorld world, ulong region) =>
    [
        .. world.Region(region).Region.Peers.Where(static peer => peer.Role == PeerRole.Voter)
            .Select(static peer => peer.StoreId).Order(),
    ];
}
