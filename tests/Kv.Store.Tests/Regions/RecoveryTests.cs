using Google.Protobuf;
using Kv.Base;
using Kv.Protocol;
using Kv.Protocol.Placement.V1;
using Kv.Protocol.V1;
using Kv.Raft;
using Kv.Store.Lives;
using Kv.Store.Tests.Loops;

namespace Kv.Store.Tests.Regions;

/// <summary>A store that is left alone goes on with all that its log holds (Finding law).</summary>
public sealed class RecoveryTests
{
    private const ulong Left = 2;
    private const ulong Right = 3;
    private const ulong Child = 1_000;

    private static readonly ulong[] All = [1, 2, 3];

    /// <summary>Asleep it would be taken for led, and nobody could recover it.</summary>
    [Fact]
    public void SleepingLeader_WhoseMajorityIsLost_WakesAndLeadsNoMore()
    {
        using StoreGroup group = RegionOrders.TwoRegions();
        group.Pass(10_000);
        ulong leader = group.LeaderOf(Left);
        Assert.True(group[leader].Show(Left).Status.Asleep);
        foreach (ulong other in ((ulong[])[1, 2, 3]).Where(store => store != leader))
        {
            group[other].Crash(new DeterministicRandom(other));
        }

        group.Pass(5_000);

        Assert.False(group[leader].Show(Left).Status.Asleep);
        Assert.Equal(0UL, group[leader].Show(Left).Status.LeaderStoreId);
    }

    /// <summary>It is due to sleep just when it is alone: it must not, since nobody would wake it.</summary>
    [Fact]
    public void LeaderWhoseMajorityIsLost_BeforeItSleeps_LeadsNoMore()
    {
        for (int quietMs = 1_000; quietMs <= 3_200; quietMs += 100)
        {
            using StoreGroup group = RegionOrders.TwoRegions();
            group.Write("a", "the last for now");
            group.Pass(quietMs);
            ulong leader = group.LeaderOf(Left);
            foreach (ulong other in All.Where(store => store != leader))
            {
                group[other].Crash(new DeterministicRandom(other));
            }

            group.Pass(8_000);
            Assert.True(group[leader].Show(Left).Status.LeaderStoreId == 0, $"quiet for {quietMs} ms");
        }
    }

    [Fact]
    public void Recover_WriteAndSplitWhoseCommitItNeverHeardOf_AreThere()
    {
        using StoreGroup group = RegionOrders.TwoRegions();
        ulong survivor = All.First(store => store != group.LeaderOf(Right) && store != group.LeaderOf(Left));
        ulong leader = group.LeaderOf(Right);
        ulong last = group[leader].Show(Right).LogLast + 2;
        StoreGroup.Answer write = group.Put(leader, "z", "late");
        group.Split(Right, "m"u8.ToArray(), Child);

        // It acknowledges both, and hears nothing more.
        group.Isolated = (from, _, envelope) => from == survivor && envelope.AllMessages().Any(
            message => message.RegionId == Right && message.Kind == (uint)MessageKind.AppendResponse
                && message.LogIndex >= last)
                    ? survivor
                    : null;
        group.Pass(200);
        Assert.NotNull(write.Response?.Write);
        Assert.Equal(2, group[survivor].Store!.Regions().Count);
        foreach (ulong lost in All.Where(store => store != survivor))
        {
            group[lost].Crash(new DeterministicRandom(lost));
        }

        group.Pass(5_000);
        Assert.Null(Recover(group, survivor, Left));
        Assert.Null(Recover(group, survivor, Right));
        group.Pass(1_000);

        // The split made a region that has lost its majority as well.
        Assert.Null(Recover(group, survivor, Child));
        group.Pass(1_000);
        Assert.Equal(3, group[survivor].Store!.Regions().Count);
        Assert.All(group[survivor].Store!.Regions(), region => Assert.Single(region.Peers));
        Assert.Equal("late", group.Read("z"));
        Assert.Equal("of a", group.Read("a"));
        Assert.True(group.Write("z", "on").Revision > 1UL << 32, "above whatever was lost");

        group.Restart(survivor);
        Assert.Equal("on", group.Read("z"));
    }

    /// <summary>The lost peers may have handed out numbers that the survivor has never seen.</summary>
    [Fact]
    public void Recover_AdvancesTheSequencesOfItsRegion_ByAMillion()
    {
        using StoreGroup group = RegionOrders.TwoRegions();
        (ulong Region, string Key, long Before, long After)[] sequences =
        [
            (Left, "a", 5, 1_000_005),
            (Right, "w", 0, 0),
            (Right, "x", 7, 1_000_007),
            (Right, "y without a value", 1, 1_000_001),
            (Right, "z", long.MaxValue - 10, long.MaxValue),
        ];
        foreach ((ulong region, string key, long before, _) in sequences.Where(static one => one.Before > 0))
        {
            Allocate(group, group.LeaderOf(region), region, key, before);
        }

        group.Pass(500);
        group[2].Crash(new DeterministicRandom(2));
        group[3].Crash(new DeterministicRandom(3));
        group.Pass(5_000);

        // A recovery that went beyond its region would advance the other one's sequences twice.
        Assert.Null(Recover(group, 1, Right));
        Assert.Null(Recover(group, 1, Left));
        group.Pass(1_000);

        long[] expected = [.. sequences.Select(static one => one.After)];
        Assert.Equal(expected, sequences.Select(one => Allocate(group, 1, one.Region, one.Key, count: 0)));
        Assert.Equal("of x", group.Read("x"));
        group.Restart(1);
        group.Pass(3_000);
        Assert.Equal(expected, sequences.Select(one => Allocate(group, 1, one.Region, one.Key, count: 0)));
    }

    [Fact]
    public void Recover_OfARegionThatIsLed_IsRefused()
    {
        using StoreGroup group = RegionOrders.TwoRegions();
        foreach (ulong store in All)
        {
            Assert.Equal("region 3 is led: it has lost no majority", Recover(group, store, Right));
        }

        Assert.Contains("no living peer", Recover(group, 1, 99));

        // Nobody was declared lost for it: a store that hears so would end.
        group.Write("z", "goes on");
        group.Pass(2_000);
        Assert.All(All, store => Assert.Null(group[store].Failure));
        group.AssertAlike();
    }

    /// <summary>A learner remembers its leader, whose store lives, long after that one has given up.</summary>
    [Fact]
    public void Recover_FromALearnerWhoseLeaderLeadsNoMore_IsDone()
    {
        using var group = new StoreGroup(stores: 4, peers: 3) { RoutesAsFounded = false };
        group.Write("a", "held by a learner");
        group.ChangePeer(Left, PeerStepKind.AddLearner, peer: 99, store: 4);
        group.Pass(2_000);
        ulong leader = group.LeaderOf(Left);
        ulong[] lost = [.. All.Where(store => store != leader)];
        foreach (ulong store in lost)
        {
            group[store].Crash(new DeterministicRandom(store));
        }

        group.Pass(5_000);

        Assert.All([leader, 4UL], store => Assert.False(Assert.Single(Survey(group, store).Peers).Led));
        Assert.Null(Recover(group, 4, Left, lost));
        StoreGroup.Answer read = group.Get(4, "a");
        group.Pass(100);
        Assert.Equal("held by a learner", read.Value);
    }

    /// <summary>Who hears that it was declared lost ends, and with it perhaps the only copy of its data.</summary>
    [Fact]
    public void Recover_NamesALostStoreThatLivesOrIsUnknown_IsRefused()
    {
        using StoreGroup group = RegionOrders.TwoRegions();
        group.Isolate(3);
        group.Pass(5_000);
        group.Heal();
        group.Isolate(1);
        group.Pass(500);

        Assert.Equal(
            "store 2 was named as lost, but store 3 hears it, or did a moment ago", Recover(group, 3, Right, 2, 1));
        group.Pass(5_000);
        Assert.Equal(
            "store 99 was named as lost, but store 1 has never heard of it", Recover(group, 1, Right, 2, 99));
        Assert.Equal("store 1 was named as lost, and is the one that was asked", Recover(group, 1, Right, 1));

        group.Heal();
        group.Pass(5_000);
        Assert.All(All, store => Assert.Null(group[store].Failure));
        Assert.Equal("of z", group.Read("z"));
    }

    /// <summary>Another store may have its address by now, and would be called by a wrong name for ever.</summary>
    [Fact]
    public void LostStore_IsCalledOnlyWhenItSpeaks_AndEndsThen()
    {
        using StoreGroup group = RegionOrders.TwoRegions();
        group[3].Crash(new DeterministicRandom(3));
        var lost = new StoreInfo { Id = 3, Incarnation = KnownStores.LostIncarnation };
        group[1].Store!.LearnStore(lost);
        group.Pass(2_000);
        UnsafeSurveyResponse survey = Survey(group, 2);
        Assert.Equal((3UL, 1UL), (Assert.Single(survey.GoneStores), Assert.Single(survey.KnownStores).Id));
        Assert.Empty(survey.SilentStores);

        int called = 0;
        group.Isolated = (_, to, _) =>
        {
            called += to == 3 ? 1 : 0;
            return null;
        };
        group.Write("z", "two of three");
        group.Pass(5_000);
        Assert.Equal(0, called);

        group[3].Start();
        group.Pass(2_000);
        Assert.IsType<StoreLostException>(group[3].Failure);
    }

    /// <summary>They remember an earlier start of the survivor, which does not listen to what they remember.</summary>
    [Fact]
    public void LostStores_ReturnAfterTheSurvivorHasRestarted_EndAndDoNotStartAgain()
    {
        using StoreGroup group = RecoveredOnStoreOne();
        group.Restart(1);

        group[2].Start();
        group[3].Start();
        group.Pass(1_000);

        Assert.All([2UL, 3UL], store => Assert.IsType<StoreLostException>(group[store].Failure));
        group[1].Kill();
        group[2].Crash(new DeterministicRandom(2));
        Assert.Contains("declared lost", Assert.Throws<StoreLostException>(group[2].Start).Message);
    }

    [Fact]
    public void Survivor_LosesPowerRightAfterTheRecovery_StillKnowsTheLostStores()
    {
        using StoreGroup group = RegionOrders.TwoRegions();
        group[2].Kill();
        group[3].Kill();
        group.Pass(5_000);
        string? refusal = "not answered";
        group[1].Store!.Recover(RequestOf(1, Left), answer => refusal = answer);
        group.Settle();
        Assert.Null(refusal);

        group[1].Crash(new DeterministicRandom(1));
        group[1].Start();

        Assert.Equal([2UL, 3UL], Survey(group, 1).GoneStores);
    }

    [Fact]
    public void LostStore_IsTheLastCopy_CanBeStartedAndRecovered()
    {
        using StoreGroup group = RecoveredOnStoreOne();
        group[2].Start();
        group.Pass(1_000);
        Assert.IsType<StoreLostException>(group[2].Failure);
        group[1].Kill();
        group[2].Kill();

        group.Options = group.Options with { AcceptsOldCopy = true };
        group[2].Start();
        group.Pass(3_000);

        Assert.Empty(group[2].Store!.Regions());
        Assert.Null(Recover(group, 2, Right));
        group.Pass(1_000);
        StoreGroup.Answer read = group.Get(2, "z");
        group.Pass(100);
        Assert.Equal("of z", read.Value);
    }

    private static StoreGroup RecoveredOnStoreOne()
    {
        StoreGroup group = RegionOrders.TwoRegions();
        group.Pass(2_000);
        group[2].Kill();
        group[3].Kill();
        group.Pass(5_000);
        Assert.Null(Recover(group, 1, Left));
        Assert.Null(Recover(group, 1, Right));
        group.Pass(2_000);
        return group;
    }

    private static UnsafeSurveyResponse Survey(StoreGroup group, ulong store)
    {
        UnsafeSurveyResponse? survey = null;
        group[store].Store!.Survey(answer => survey = answer);
        group.Settle();
        return survey!;
    }

    private static string? Recover(StoreGroup group, ulong store, ulong region, params ulong[] lost)
    {
        string? refusal = "not answered";
        group[store].Store!.Recover(RequestOf(store, region, lost), answer => refusal = answer);
        group.Pass(500);
        return refusal;
    }

    /// <summary>Returns the sequence's position before the allocation.</summary>
    private static long Allocate(StoreGroup group, ulong store, ulong region, string key, long count)
    {
        var allocation = new Mutation { Kind = MutationKind.Sequence, Key = StoreGroup.KeyOf(key), Number = count };
        StoreGroup.Answer answer = group.Submit(store, new Request
        {
            RegionId = region,
            Version = group[store].Store!.Regions().Single(one => one.Id.Value == region).Epoch.Version,
            Write = new WriteCommand { Mutations = { allocation } },
        });
        Assert.True(group.PassUntil(() => !answer.IsOpen, 5_000));
        Assert.Null(answer.Error);
        return Assert.Single(answer.Response!.Write.Results).Start;
    }

    /// <summary>Without <paramref name="lost"/>, all other stores are named.</summary>
    private static UnsafeRecoverRequest RequestOf(ulong store, ulong region, params ulong[] lost) => new()
    {
        RegionId = region,
        StartKey = ByteString.CopyFrom(KeySpace.SystemStart),
        EndKey = ByteString.CopyFrom(KeySpace.UserEnd),
        LostStores = { lost.Length > 0 ? lost : All.Where(other => other != store) },
    };
}
