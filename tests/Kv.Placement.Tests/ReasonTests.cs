using Kv.Placement.Balance;
using Kv.Protocol.Placement.V1;
using Kv.Protocol.V1;

namespace Kv.Placement.Tests;

/// <summary>
/// Every reason of placement is brought about and read, as an administrator reads it: in an explanation, or as the
/// reason of an operator or order. One that nobody can come to see fails the last test.
/// </summary>
public class ReasonTests
{
    private static readonly Dictionary<Reason, Func<ObedientWorld>> Worlds = new()
    {
        [Reason.PeersInPlace] = static () => Even(3),
        [Reason.StoreDraining] = static () => Wish(Even(4), new DrainStoreRequest { StoreId = 1 }),
        [Reason.StoreDown] = static () => After(Lose(Even(4, Quick), 1), seconds: 15),
        [Reason.PeerStopped] = static () => Tells(Even(4), 2, static report => report.StoppedPeers.Add(
            new Protocol.Placement.V1.StoppedPeer { RegionId = 10, PeerId = 10_002, Reason = "its log is damaged" })),
        [Reason.StoreReplaced] = static () => Replace(Even(3), 1),
        [Reason.RepairGoes] = static () => After(Replace(Even(4), 1), seconds: 1),
        [Reason.RepairBlocked] = static () => After(Lose(Even(3, Quick), 1), seconds: 15),
        [Reason.StoreNotReady] = static () => Tells(Even(3), 1, static report => report.NotReady = "it catches up"),
        [Reason.WritesSlowed] = static () => Tells(
            Even(3), 1, static report => report.WritePressure = new WritePressure { PerMille = 500 }),
        [Reason.ScansSkipRows] = static () => Tells(
            Even(3), 1, static report => report.Skipping.Add(new SkippingScans { RegionId = 10, RowsPerScan = 5_000 })),
        [Reason.StoreLost] = static () => GiveUp(Even(3), store: 1),
        [Reason.LabelMissing] = static () => Require(Even(4), "disk", "ssd", 1, 2, 3),
        [Reason.TooFewVoters] = static () => Of(4, world => world.Add(1, 2)),
        [Reason.TooManyVoters] = static () => Of(4, world => world.Add(1, 2, 3, 4)),
        [Reason.QuorumFull] = static () => Fill(Fill(Even(3), 1), 2),
        [Reason.SpaceUneven] = static () => After(Fill(Even(4), 1), seconds: 125),
        [Reason.NoEmptierStore] = static () => After(Fill(Even(3), 1), seconds: 125),
        [Reason.PlaceShared] = static () => InRacks("a", "a", "b", "c"),
        [Reason.PeersUneven] = static () => Of(4, world => AddMany(world, 8, 1, 2, 3)),
        [Reason.BytesUneven] = static () => Of(4, static world =>
        {
            for (int i = 0; i < 8; i++)
            {
                ulong left = 1UL + (ulong)(i % 4);
                world.Add(left, (left % 4) + 1, ((left + 1) % 4) + 1).Bytes = left == 1 ? 2UL << 30 : 1;
            }
        }, new PlacementOptions { RegionBytesMax = 0 }),
        [Reason.MoveGivenUp] = static () => GiveUp(),
        [Reason.Scattered] = static () => Scatter(),
        [Reason.StoreStopping] = static () => Tells(Even(3), 1, static report => report.Stopping = true),
        [Reason.StoreStalled] = static () => Tells(
            Even(3), 1, static report => report.Stopping = report.Stalled = true),
        [Reason.LeadersEvicted] = static () => Evict(Even(3), 1),
        [Reason.StoreSlow] = static () =>
            Tells(Even(3), 1, static report => report.Slowness = new() { Cause = SlownessCause.Disk, IsSevere = true }),
        [Reason.StoreBadNetwork] = static () => Tells(Even(3), 1, static report => report.UnstableStores.Add([2, 3])),
        [Reason.DiskSlow] = static () =>
            Tells(Even(3), 1, static report => report.Slowness = new() { Cause = SlownessCause.Disk }),
        [Reason.StoreFar] = static () =>
            Tells(Even(3), 1, static report => report.Slowness = new() { Cause = SlownessCause.Distance }),
        [Reason.LinkCut] = static () => Tells(Even(3), 2, static report => report.SilentStores.Add(3)),
        [Reason.StoreCutFromPlacement] = static () =>
            Tells(Lose(Even(3), 3), 2, static report => report.HeardStores.Add(3), seconds: 15),
        [Reason.LeaderPreferred] = static () => Prefer(),
        [Reason.LeadersUneven] = static () => Of(3, world => AddMany(world, 6, 1, 2, 3)),
        [Reason.LoadUneven] = static () => Of(3, static world =>
        {
            AddMany(world, 2, 1, 2, 3);
            AddMany(world, 2, 2, 3, 1);
            AddMany(world, 2, 3, 1, 2);
            world.Region(10).RequestsPerSecond = 5_000;
            world.Region(11).RequestsPerSecond = 5_000;
        }),
        [Reason.LoadStuck] = static () => Of(5, LoadMoveTests.Crowd, seconds: 35),
        [Reason.LeaderInTheWay] = static () =>
        {
            ObedientWorld world = Even(4);
            world.LeadersStay = true;
            return Wish(world, new DrainStoreRequest { StoreId = 1 }, seconds: 6);
        },
        [Reason.NoOtherLeader] = static () => Evict(Even(3), 1, 2, 3),
        [Reason.TooLarge] = static () => Of(3, static world => world.Add(1, 2, 3).Bytes = 1UL << 30),
        [Reason.TooManyKeys] = static () => Of(3, static world => world.Add(1, 2, 3).Keys = 1_000_001),
        [Reason.TooBusy] = static () => Of(
            3, static world => world.Add(1, 2, 3).RequestsPerSecond = 30_000,
            new PlacementOptions { HotRequestsMin = 0 }, seconds: 12),
        [Reason.TooHot] = static () => Of(
            3, static world => world.Add(1, 2, 3).RequestsPerSecond = 9_000, seconds: 15),
        [Reason.TooSmall] = static () => Of(
            3, static world => AddMany(world, 3, 1, 2, 3), new PlacementOptions { MergeAfterMs = 2_000 }, seconds: 70),
        [Reason.Asked] = static () => Begin(Even(4), new AddOperatorRequest
        {
            ChangePeers = new ChangePeersRequest
            {
                RegionId = 10,
                Changes = { new PeerChange { Kind = PeerChangeKind.AddLearner, StoreId = 4 } },
            },
        }),
        [Reason.AskedMerge] = static () => Begin(
            Of(4, static world =>
            {
                world.Add(1, 2, 3);
                world.Add(2, 3, 4);
            }),
            new AddOperatorRequest { MergeRegions = new MergeRegionsRequest { RegionId = 10, IntoRegionId = 11 } }),
        [Reason.Resumed] = static () => After(
            Wish(Even(4), new DrainStoreRequest { StoreId = 1 }).Start(term: 9), seconds: 1),
        [Reason.NoStoreForPeer] = static () => Wish(Even(3), new DrainStoreRequest { StoreId = 1 }, seconds: 3),
        [Reason.NoPlaceApart] = static () => InRacks("a", "a", "b"),
        [Reason.MovesFull] = static () => Wish(
            Of(4, static world => AddMany(world, 12, 1, 2, 3), new PlacementOptions { PeerMovesOpenMax = 1 }),
            new DrainStoreRequest { StoreId = 1 }, seconds: 1),
        [Reason.NotSplitNow] = static () => Of(
            3, static world => world.Add(1, 2, 3).Bytes = 1UL << 30, new PlacementOptions { SplitTimeoutMs = 1_000 },
            seconds: 4),
        [Reason.TakesMostRequests] = static () => Of(3, static world => world.Add(1, 2, 3).RequestsPerSecond = 500),
        [Reason.NotMergedNow] = static () => Of(
            3,
            static world =>
            {
                AddMany(world, 3, 1, 2, 3);
                world.Region(11).RequestsPerSecond = 500;
            },
            new PlacementOptions { MergeAfterMs = 2_000 }, seconds: 5),
        [Reason.LearnerBehind] = static () => Learner(applied: 7),
        [Reason.NoLeader] = static () => Of(3, static world => world.Add(1, 2, 3).LeaderPeerId = 0),
        [Reason.MajorityLost] = static () => After(Lose(Lose(Even(3), 2), 3), seconds: 12),
        [Reason.StoreSilent] = static () => After(Lose(Even(3), 2), seconds: 12),
        [Reason.BeingChanged] = static () => Wish(Even(4), new DrainStoreRequest { StoreId = 1 }),
        [Reason.Resting] = static () => Cancel(Wish(Even(4), new DrainStoreRequest { StoreId = 1 })),
        [Reason.StoreWell] = static () => Even(3),
        [Reason.StoreUnheard] = static () => Unheard(),
        [Reason.StoreFull] = static () => Tells(Even(3), 1, static report => report.DiskFull = true),
        [Reason.StoreCrowded] = static () => Tells(Even(3), 1, static report => report.Crowded = true),
        [Reason.DrainDone] = static () => Wish(
            Of(4, static world =>
            {
                world.Add(1, 2, 3);
                world.Cover();
            }),
            new DrainStoreRequest { StoreId = 4 }, seconds: 10),
        [Reason.DrainGoes] = static () => Wish(Even(4), new DrainStoreRequest { StoreId = 1 }),
        [Reason.DrainBlocked] = static () => Wish(Even(3), new DrainStoreRequest { StoreId = 1 }),
        [Reason.SchedulerPaused] = static () => Pause(Even(3)),
        [Reason.SchedulerOff] = static () => Even(3, new PlacementOptions { RegionBytesMin = 0 }),
        [Reason.PictureIncomplete] = static () => Unheard(),
        [Reason.RegionsBlocked] = static () => Wish(Even(3), new DrainStoreRequest { StoreId = 1 }, seconds: 3),
        [Reason.SchedulerRests] = static () => Even(3),
        [Reason.SchedulerWorks] = static () => Wish(Even(4), new DrainStoreRequest { StoreId = 1 }),
    };

    private static PlacementOptions Quick => new() { StoreDownMs = 12_000 };

    public static TheoryData<string> Reasons() => [.. Enum.GetNames<Reason>()];

    [Theory]
    [MemberData(nameof(Reasons))]
    public void EveryReason_CanBeSeen_AndReadsWell(string name)
    {
        Reason reason = Enum.Parse<Reason>(name);
        Assert.True(Worlds.TryGetValue(reason, out Func<ObedientWorld>? make), $"nothing brings {name} about");
        Dictionary<string, string> seen = ReadAll(make());
        Assert.True(
            seen.TryGetValue(ReasonText.NameOf(reason), out string? text), $"only {string.Join(", ", seen.Keys)}");
        Assert.DoesNotContain("store 0", text, StringComparison.Ordinal);
        Assert.DoesNotContain("  ", text, StringComparison.Ordinal);
        Assert.False(text.EndsWith(' ') || text.EndsWith(':'), text);
    }

    [Fact]
    public void UnknownSubject_IsRefusedByName()
    {
        ObedientWorld world = Even(3);
        Assert.Equal("region 99 is not known to placement", Refusal(new ExplainRequest { RegionId = 99 }));
        Assert.Equal("store 99 is not known to placement", Refusal(new ExplainRequest { StoreId = 99 }));
        Assert.Contains("no scheduler 'x'", Refusal(new ExplainRequest { Scheduler = "x" }), StringComparison.Ordinal);
        Assert.NotNull(Refusal(new ExplainRequest()));

        string? Refusal(ExplainRequest request) =>
            world.Ask<ExplainResponse>((driver, done) => driver.Ask(request, done)).Refusal;
    }

    [Theory]
    [InlineData(7, "its learner on store 4 has not caught up: it is 299993 entries behind")]
    [InlineData(null, "its learner on store 4 has not caught up: that store has not reported it")]
    [InlineData(250_000, null)]
    public void LearnerThatStaysBehind_IsNamed_WithTheWayToRemoveIt(int? applied, string? text)
    {
        Explanation? found = Learner(applied).Explain(new ExplainRequest { RegionId = 10 }).Explanations
            .SingleOrDefault(static one => one.Reason == "learner-behind");
        Assert.Equal(text, found?.Text);
        Assert.Equal(
            text is null ? null : "if the learner is not needed: kvctl region remove-peer --region 10 --store "
                + "4", found?.Next);
    }

    [Fact]
    public void NewDriver_TakesNoStoreForDown_BeforeAllHaveTold()
    {
        ObedientWorld world = Unheard();
        Assert.Equal(["picture-incomplete"], Read());
        world[2].IsUp = true;
        world.Tell();
        Assert.Equal(["peers-in-place"], Read());

        IEnumerable<string> Read() => world.Explain(new ExplainRequest { RegionId = 10 }).Explanations.Select(
            static one => one.Reason);
    }

    /// <summary>All reasons that can be read in this world, with their texts.</summary>
    private static Dictionary<string, string> ReadAll(ObedientWorld world)
    {
        var seen = new Dictionary<string, string>(StringComparer.Ordinal);
        IEnumerable<ExplainRequest> subjects =
        [
            .. world.Regions.Select(static region => new ExplainRequest { RegionId = region.Region.Id }),
            .. Enumerable.Range(1, 4).Select(static id => new ExplainRequest { StoreId = (ulong)id }),
            .. world.Ask<SchedulerListResponse>(static (driver, done) => driver.Ask(new SchedulerListRequest(), done))
                .Value!.Schedulers.Select(static one => new ExplainRequest { Scheduler = one.Name }),
        ];
        foreach (ExplainRequest subject in subjects)
        {
            foreach (Explanation one in world.Ask<ExplainResponse>(
                (driver, done) => driver.Ask(subject, done)).Value?.Explanations ?? [])
            {
                seen[one.Reason] = one.Text;
                Assert.Equal(one.Next.Trim(), one.Next);
                Assert.DoesNotMatch("config set [^ ]+$", one.Next);
            }
        }

        foreach (OperatorStatus one in world.World.Operators().Concat(world.World.Operators(ended: true)))
        {
            seen[one.ReasonName] = one.Reason;
        }

        return seen;
    }

    private static ObedientWorld Of(
        int stores, Action<ObedientWorld> fill, PlacementOptions? options = null, int seconds = 2)
    {
        var world = new ObedientWorld(stores, options);
        fill(world);
        world.Start();
        return After(world, seconds);
    }

    /// <summary>One region, on stores 1 to 3.</summary>
    private static ObedientWorld Even(int stores, PlacementOptions? options = null) =>
        Of(stores, static world => world.Add(1, 2, 3), options);

    private static ObedientWorld After(ObedientWorld world, int seconds)
    {
        world.Run(seconds);
        return world;
    }

    private static void AddMany(ObedientWorld world, int count, params ulong[] stores)
    {
        for (int i = 0; i < count; i++)
        {
            world.Add(stores);
        }
    }

    private static ObedientWorld Lose(ObedientWorld world, ulong store)
    {
        world[store].IsUp = false;
        return world;
    }

    private static ObedientWorld GiveUp(ObedientWorld world, ulong store)
    {
        world.Kill(store);
        world.World.Lost.Add(store);
        return After(world, 2);
    }

    private static ObedientWorld Replace(ObedientWorld world, ulong store)
    {
        world.Kill(store);
        Assert.NotNull(world.Join(DriverWorld.Info(store).PeerAddress, attempt: 7).Response);
        return world;
    }

    private static ObedientWorld Tells(
        ObedientWorld world, ulong store, Action<Protocol.Placement.V1.StoreReport> change, int seconds = 2)
    {
        world[store].Change = change;
        return After(world, seconds);
    }

    private static ObedientWorld Fill(ObedientWorld world, ulong store) =>
        Tells(world, store, static report => (report.DiskFull, report.SpareBytes) = (true, -1));

    private static ObedientWorld Wish(ObedientWorld world, DrainStoreRequest wish, int seconds = 0)
    {
        Assert.Null(world.Ask<DrainStoreResponse>((driver, done) => driver.Ask(wish, done)).Refusal);
        return After(world, seconds);
    }

    private static ObedientWorld Begin(ObedientWorld world, AddOperatorRequest wish)
    {
        Answer<AddOperatorResponse> answer =
            world.Ask<AddOperatorResponse>((driver, done) => driver.Ask(wish, done));
        Assert.Null(answer.Refusal);
        Assert.True(answer.Value!.Operator.Asked);
        return world;
    }

    private static ObedientWorld Cancel(ObedientWorld world)
    {
        var request = new CancelOperatorRequest { OperatorId = Assert.Single(world.World.Operators()).Id };
        Assert.Null(world.Ask<CancelOperatorResponse>((driver, done) => driver.Ask(request, done)).Refusal);
        return world;
    }

    private static ObedientWorld Evict(ObedientWorld world, params ulong[] stores)
    {
        foreach (ulong store in stores)
        {
            var request = new ChangeStoreRequest { StoreId = store, LeadersEvicted = true };
            Assert.Null(world.Ask<ChangeStoreResponse>((driver, done) => driver.Ask(request, done)).Refusal);
        }

        return After(world, 2);
    }

    private static ObedientWorld Pause(ObedientWorld world)
    {
        var request = new PauseSchedulerRequest { Name = "balance-leaders" };
        Assert.Null(world.Ask<PauseSchedulerResponse>((driver, done) => driver.Ask(request, done)).Refusal);
        return world;
    }

    private static void Label(ObedientWorld world, ulong store, string name, string value)
    {
        var request = new ChangeStoreRequest { StoreId = store, Labels = { [name] = value } };
        Assert.Null(world.Ask<ChangeStoreResponse>((driver, done) => driver.Ask(request, done)).Refusal);
    }

    private static void Rule(ObedientWorld world, Rules rules)
    {
        var request = new SetRulesRequest { Rules = rules };
        Assert.Null(world.Ask<SetRulesResponse>((driver, done) => driver.Ask(request, done)).Refusal);
    }

    private static ObedientWorld Require(ObedientWorld world, string name, string value, params ulong[] stores)
    {
        foreach (ulong store in stores)
        {
            Label(world, store, name, value);
        }

        Label(world, 4, name, value);
        Label(world, 1, name, "");
        Rule(world, new Rules { Required = { [name] = value } });
        return After(world, 1);
    }

    private static ObedientWorld InRacks(params string[] racks)
    {
        ObedientWorld world = Even(racks.Length);
        for (int i = 0; i < racks.Length; i++)
        {
            Label(world, (ulong)i + 1, "rack", racks[i]);
        }

        return After(world, 1);
    }

    private static ObedientWorld Prefer()
    {
        ObedientWorld world = Even(3);
        Label(world, 2, "zone", "a");
        Rule(world, new Rules { LeadersPrefer = { ["zone"] = "a" } });
        return After(world, 2);
    }

    /// <summary>Region 10 has a learner on store 4, which tells how far it is, or null: nothing at all.</summary>
    private static ObedientWorld Learner(int? applied) => Of(
        4,
        world =>
        {
            Protocol.Placement.V1.RegionReport region = world.Add(1, 2, 3);
            region.Region.Peers.Add(new Peer { Id = 77, StoreId = 4, Role = PeerRole.Learner });
            region.Committed = region.Applied = 300_000;
            world[4].Change = report =>
            {
                if (applied is { } index)
                {
                    report.Regions[0].Applied = (ulong)index;
                }
                else
                {
                    report.Regions.Clear();
                }
            };
        });

    /// <summary>The learner is made, and then nothing more gets through.</summary>
    private static ObedientWorld GiveUp()
    {
        ObedientWorld world = Even(4, new PlacementOptions { PeersTimeoutMs = 5_000 });
        Wish(world, new DrainStoreRequest { StoreId = 1 }, seconds: 1);
        world.OrdersAreLost = true;
        return After(world, 8);
    }

    private static ObedientWorld Scatter()
    {
        // All in all the stores are even; the first regions alone are not.
        ObedientWorld world = Of(3, static world =>
        {
            AddMany(world, 6, 1, 2, 3);
            AddMany(world, 6, 2, 1, 3);
            AddMany(world, 6, 3, 1, 2);
        });
        var request = new ScatterRegionsRequest
        {
            EndKey = world.Region(16).Region.StartKey.IsEmpty
                ? Google.Protobuf.ByteString.Empty
                : Google.Protobuf.ByteString.CopyFrom(world.Region(16).Region.StartKey.Span[1..]),
        };
        Assert.Null(world.Ask<ScatterRegionsResponse>((driver, done) => driver.Ask(request, done)).Refusal);
        After(world, 5);
        Assert.Equal(6, world.Regions.Take(6).GroupBy(ObedientWorld.LeaderStore).Sum(static group =>
        {
            Assert.Equal(2, group.Count());
            return group.Count();
        }));
        return world;
    }

    private static ObedientWorld Unheard()
    {
        var world = new ObedientWorld(3);
        world.Add(1, 2, 3);
        world[2].IsUp = false;
        return world.Start();
    }
}
