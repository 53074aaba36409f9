using Kv.Base;
using Kv.Protocol.Placement.V1;
using Kv.Protocol.V1;

namespace Kv.Store.Tests.Loops;

/// <summary>Progress law: a store that cannot commit or apply must not keep others from doing so.</summary>
public sealed class ProgressTests
{
    private static readonly int ProgressMs = StoreOptions.Default.ProgressMs;

    [Theory]
    [InlineData("log")]
    [InlineData("apply")]
    public void Leader_ItsLoopHangs_AnotherLeadsAndServesWrites(string loop)
    {
        using var group = new StoreGroup(3);
        ulong leader = group.AwaitLeader();
        group[leader].Held.Add(loop);
        StoreGroup.Answer stuck = group.Put(leader, "k", "stuck");

        group.Pass(ProgressMs + 4_000);

        ulong heir = OtherLeader(group, leader);
        Assert.NotEqual(leader, heir);
        StoreGroup.Answer after = group.Put(heir, "k", "after");
        group.Pass(500);
        Assert.NotEqual(0ul, after.Revision);

        // With a hung log the writer is told; a hung apply loop holds the write itself, and its caller's time runs out.
        Assert.True(
            loop == "apply" ? stuck.IsOpen : stuck.Error is { MaybeApplied: true },
            $"the others may have committed the entry: {stuck.Response}");
    }

    /// <summary>Before a client's first attempt times out, whenever the stall begins.</summary>
    [Theory]
    [InlineData("log", true)]
    [InlineData("apply", true)]
    [InlineData("apply", false)]
    public void Leader_ItsLoopHangs_HasHandedOverWithinOneAndAHalfSeconds(string loop, bool isBusy)
    {
        for (int phase = 0; phase < 600; phase += 30)
        {
            using var group = new StoreGroup(3);
            ulong leader = group.AwaitLeader();
            group.Pass(phase);
            group[leader].Held.Add(loop);
            for (int ms = 0; ms < 1_450; ms += 50)
            {
                if (isBusy || ms == 0)
                {
                    group.Put(leader, "k", "stuck");
                }

                group.Pass(50);
            }

            ulong next = group[leader].Show().Status.LeaderStoreId;
            Assert.True(next != leader && next != 0 && group[next].IsLeader, $"store {next} leads at phase {phase}");
        }
    }

    [Theory]
    [InlineData("log")]
    [InlineData("apply")]
    public void AllStoresHangTogether_NoLeadershipMoves(string loop)
    {
        using var group = new StoreGroup(3);
        ulong leader = group.AwaitLeader();
        group.Pass(2_500);
        ulong term = group[leader].Show().Status.Term;
        Array.ForEach<ulong>([1, 2, 3], store => group[store].Held.Add(loop));
        StoreGroup.Answer slow = group.Put(leader, "k", "slow");
        group.Pass(ProgressMs - 1_500);

        Array.ForEach<ulong>([1, 2, 3], store => group[store].Held.Clear());
        group.Pass(300);

        Assert.NotEqual(0ul, slow.Revision);
        Assert.Equal(term, group[leader].Show().Status.Term);
    }

    [Fact]
    public void Leader_ItsLogHangsForLessThanTheBound_GoesOnLeading()
    {
        using var group = new StoreGroup(3);
        ulong leader = group.AwaitLeader();
        group[leader].Held.Add("log");
        StoreGroup.Answer slow = group.Put(leader, "k", "slow");
        group.Pass(StoreOptions.Default.HandOverMs - 100);
        Assert.True(slow.IsOpen);

        group[leader].Held.Clear();
        group.Pass(300);

        Assert.NotEqual(0ul, slow.Revision);
        Assert.True(IsServing(group, leader));
    }

    /// <summary>
    /// Whenever it begins, and however many messages have taken a heartbeat along just before: what sleeps under a
    /// store is not to be woken by everybody because one flush took long.
    /// </summary>
    [Fact]
    public void ApplyLoopBusyForMostOfASecond_NobodyTakesTheStoreForSilent()
    {
        using var group = new StoreGroup(3);
        ulong leader = group.AwaitLeader();
        group.Pass(2_000);
        for (int phase = 0; phase < 30; phase++)
        {
            group.Put(leader, "k", "awake");
            group.Pass(1_000 + (phase * 10));
            ulong busy = 1 + ((ulong)phase % 3);
            group[busy].Held.Add("apply");
            group.Pass(800);
            group[busy].Held.Clear();
            group.Pass(1_000);
            Assert.All([1UL, 2UL, 3UL], id => Assert.Empty(group[id].FoundSilent));
        }

        // It would be noticed.
        group.Isolate(3);
        group.Pass(1_500);
        Assert.Equal([new StoreId(3)], group[1].FoundSilent);
    }

    [Fact]
    public void F11_StalledStore_SaysSo_ThenMovesAgain_FollowsAndCatchesUp()
    {
        using var group = new StoreGroup(3);
        ulong leader = group.AwaitLeader();
        group[leader].Store!.SendOrders(new StoreId(leader), new PlacementOrders { PlacementTerm = 1 });
        group[leader].Held.Add("log");
        group.Pass(ProgressMs + 4_000);
        ulong heir = OtherLeader(group, leader);
        StoreGroup.Answer write = group.Put(heir, "k", "v");
        group.Pass(500);
        Assert.NotEqual(0ul, write.Revision);
        Assert.True(SaysItStalls(group, leader));

        group[leader].Held.Clear();
        group.Pass(3_000);
        Assert.False(SaysItStalls(group, leader));

        StoreGroup.Answer read = group.Get(leader, "k", ReadMode.ReadIndex);
        group.Pass(1_000);
        Assert.Equal("v", read.Value);
    }

    [Theory]
    [InlineData("log")]
    [InlineData("apply")]
    public void Store_ItsLoopHangs_ReportsThatWithinTwoSeconds(string loop)
    {
        using var group = new StoreGroup(3);
        ulong leader = group.AwaitLeader();
        group[leader].Store!.SendOrders(new StoreId(leader), new PlacementOrders { PlacementTerm = 1 });
        group[leader].Held.Add(loop);
        group.Put(leader, "k", "stuck");

        group.Pass(2_000);
        Assert.True(group[leader].Reports.Last(report => report.StoreId == leader).Hangs);

        group[leader].Held.Clear();
        group.Pass(500);
        Assert.False(group[leader].Reports.Last(report => report.StoreId == leader).Hangs);
    }

    [Fact]
    public void ApplyLoopWorksThroughABurstOfSlowEntries_TheStoreIsNotStalled()
    {
        using var group = new StoreGroup(3);
        ulong leader = group.AwaitLeader();
        group[leader].Store!.SendOrders(new StoreId(leader), new PlacementOrders { PlacementTerm = 1 });
        group[leader].Held.Add("apply");
        var writes = new List<StoreGroup.Answer>();
        for (int i = 0; i < 8; i++)
        {
            writes.Add(group.Put(leader, "k", "v"));
            group.Pass(10);
        }

        group[leader].Store!.ApplyObserver = _ =>
        {
            group[leader].Held.Add("apply");
            group.Pass(ProgressMs / 3);
            group[leader].Held.Clear();
        };
        group[leader].Held.Clear();
        group.Pass(100);

        Assert.All(writes, static write => Assert.NotEqual(0ul, write.Revision));
        Assert.NotEmpty(group[leader].Reports);
        Assert.DoesNotContain(group[leader].Reports, static report => report.Stalled);
    }

    [Fact]
    public void RaftLoopHangs_TheKeyQueueStopsRejecting_SoThatCallersTryAnotherStore()
    {
        using var group = new StoreGroup(3);
        ulong leader = group.AwaitLeader();
        group[leader].Held.Add("raft");
        group.Pass(5_000);
        StoreGroup.Answer Reserve(ulong reservation)
        {
            StoreGroup.Answer answer = group.Ask(leader, new Request
            {
                MultiGet = new MultiGetRequest { Keys = { Google.Protobuf.ByteString.CopyFromUtf8("k") } },
                Wait = new KeyWait { Reservation = reservation, Action = ReservationAction.Reserve },
            });
            group.Pass(1_600);
            return answer;
        }

        Assert.True(Reserve(1).IsOpen);
        Assert.NotNull(Reserve(2).Error?.KeyHeld);
        Assert.True(Reserve(3).IsOpen);
    }

    private static bool SaysItStalls(StoreGroup group, ulong id) =>
        group[id].Reports.Last(report => report.StoreId == id).Stalled;

    /// <summary>Whether a store answers a read of its own region, which wakes it if it sleeps.</summary>
    private static bool IsServing(StoreGroup group, ulong id)
    {
        StoreGroup.Answer read = group.Get(id, "k");
        group.Pass(300);
        return read.Response?.Get is not null;
    }

    private static ulong OtherLeader(StoreGroup group, ulong not)
    {
        for (int i = 0; i < 100; i++)
        {
            for (ulong id = 1; id <= 3; id++)
            {
                if (id != not && IsServing(group, id))
                {
                    return id;
                }
            }

            group.Pass(100);
        }

        Assert.Fail("nobody else leads");
        return 0;
    }
}
