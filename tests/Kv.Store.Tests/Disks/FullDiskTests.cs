using Kv.Base;
using Kv.Engine.Log;
using Kv.Protocol.V1;
using Kv.Store.Tests.Loops;

namespace Kv.Store.Tests.Disks;

/// <summary>Stores whose disks are full, with others beside them or without.</summary>
public sealed class FullDiskTests
{
    private const long Mebi = 1 << 20;
    private const long Roomy = 1_000 * Mebi;

    [Fact]
    public void OneOfThreeIsFull_ItsRegionsAreLedElsewhere_AndWritersGoOn()
    {
        using var group = new StoreGroup(3, configure: WithMarks);
        ulong full = Spread(group);
        Fill(group, full);
        group.Pass(5_000);

        ulong leader = group.AwaitLeader();
        Assert.NotEqual(full, leader);
        StoreGroup.Answer put = group.Put(leader, "k", "v");
        group.Pass(500);
        Assert.True(put.Revision > 0, $"{put.Response}");

        // It keeps its vote: one of the others may be lost.
        ulong third = 6 - full - leader;
        group.Isolate(third);
        StoreGroup.Answer delete = Delete(group, leader, "k");
        group.Pass(500);
        Assert.True(delete.Revision > 0, $"{delete.Response}");
    }

    /// <summary>It keeps its vote, so it can win an election at any time.</summary>
    [Fact]
    public void OneOfThreeIsFullForLong_AndLeadsAgain_WritersAreToldToWait()
    {
        using var group = new StoreGroup(3, configure: WithMarks);
        ulong full = Spread(group);
        Fill(group, full);
        group.Pass(5_000);
        ulong leader = group.AwaitLeader();
        for (int second = 0; second < 10; second++)
        {
            group.Put(leader, "awake", "v");
            group.Pass(1_000);
        }

        group[leader].Store!.TransferLeader(new RegionId(2), new StoreId(full), Assert.Null);
        group.Settle();
        Assert.True(group[full].IsLeader);

        StoreGroup.Answer early = group.Put(full, "k", "v");
        Assert.True(early.Error!.ServerIsBusy is { DiskFull: null, RetryAfterMs: > 0 }, $"{early.Response}");

        group.Pass(2_000);
        StoreGroup.Answer put = group.Put(group.AwaitLeader(), "k", "v");
        group.Pass(500);
        Assert.True(put.Revision > 0, $"{put.Response}");
    }

    [Fact]
    public void MostAreFull_WritesAreRefusedByName_ReadsAndDeletesGoOn_AndWritesWithRoomAgain()
    {
        using var group = new StoreGroup(3, configure: WithMarks);
        ulong leader = Spread(group);
        StoreGroup.Answer before = group.Put(leader, "k", "v");
        group.Pass(200);
        Assert.True(before.Revision > 0);
        ulong roomy = (leader % 3) + 1;
        ulong other = 6 - leader - roomy;
        Fill(group, leader);
        Fill(group, other);
        group.Pass(5_000);
        leader = group.AwaitLeader();

        StoreGroup.Answer put = group.Put(leader, "l", "w");
        Assert.Equal(
            new[] { other, 6 - roomy - other }.Order(), put.Error!.ServerIsBusy.DiskFull.StoreIds.Order());
        Assert.False(put.Error.MaybeApplied);
        Assert.Contains("disk full on stores ", put.Error.Message, StringComparison.Ordinal);
        StoreGroup.Answer get = group.Get(leader, "k");
        StoreGroup.Answer delete = Delete(group, leader, "k");
        StoreGroup.Answer range = Submit(
            group, leader, new Mutation { Kind = MutationKind.DeleteRange, Key = StoreGroup.KeyOf("a") });
        group.Pass(200);
        Assert.Equal("v", get.Value);
        Assert.True(delete.Revision > 0 && range.Revision > 0, $"{delete.Response} {range.Response}");

        group[other].Files.CapacityBytes = Roomy;
        group.Pass(1_000);
        leader = group.AwaitLeader();
        StoreGroup.Answer again = group.Put(leader, "l", "w");
        group.Pass(200);
        Assert.True(again.Revision > 0, $"{again.Response}");
    }

    [Fact]
    public void StoreAloneIsFull_SaysWhatIsFreeAndWhatHelps()
    {
        using var group = new StoreGroup(1, configure: WithMarks);
        group.AwaitLeader();
        Fill(group, 1);
        group.Pass(200);
        StoreGroup.Answer early = group.Put(1, "k", "v");
        Assert.True(early.Error!.ServerIsBusy is { DiskFull: null, RetryAfterMs: > 0 }, $"{early.Response}");
        group.Pass(3_000);
        StoreGroup.Answer put = group.Put(1, "k", "v");
        DiskFull full = put.Error!.ServerIsBusy.DiskFull;
        Assert.Equal([1UL], full.StoreIds);
        Assert.Equal(
            "disk full on store 1, 1 MiB are free on store 1 and 16 MiB are needed: delete keys (deletes are still "
                + "accepted) or add disk space",
            put.Error.Message);
        Assert.Equal((ulong)Mebi, full.FreeBytes);
    }

    [Fact]
    public void DiskThatFillsUp_EndsTheOpenViews_AndKeepsOneThatOpensAfterwards()
    {
        using var group = new StoreGroup(1, configure: WithMarks);
        group.AwaitLeader();
        ViewStepResult before = Views.ViewTests.Open(group, 1, view: 1);
        Fill(group, 1);
        group.Pass(6_000);
        ViewStepResult after = Views.ViewTests.Open(group, 1, view: 2);
        group.Pass(6_000);

        Assert.NotNull(Views.ViewTests.Page(group, 1, before, view: 1).Error.ViewLost);
        Assert.NotNull(Views.ViewTests.Page(group, 1, after, view: 2).ViewPage);
    }

    /// <summary>It takes what deletes, and what it missed comes when it has room.</summary>
    [Fact]
    public void FollowerWithoutRoom_TakesLittleUserData_AndCatchesUpLater()
    {
        var grown = new SharedLogOptions { FirstSegmentBytes = SharedLogOptions.Default.SegmentBytes };
        using var group = new StoreGroup(3, configure: WithMarks, log: grown);
        ulong leader = Spread(group);
        ulong full = (leader % 3) + 1;
        Fill(group, full);
        group.Pass(200);
        StoreGroup.Answer delete = Delete(group, leader, "gone");
        group.Pass(500);
        ulong held = group[full].Show().LogLast;
        Assert.Equal(group[leader].Show().LogLast, held);

        // A little is taken all the same, else no delete behind it could come.
        StoreGroup.Answer put = group.Put(leader, "k", "v");
        group.Pass(1_000);
        Assert.True(put.Revision > delete.Revision, $"{put.Response}");
        Assert.Equal(held + 1, group[full].Show().LogLast);
        string large = new('x', 1_000_000);
        for (int i = 0; i < 6; i++)
        {
            put = group.Put(leader, "k", large);
            group.Pass(200);
            Assert.True(put.Revision > 0, $"{put.Response}");
        }

        Assert.InRange(group[full].Show().LogLast, held + 4, held + 6);
        Assert.Equal(held + 7, group[leader].Show().LogLast);
        held = group[full].Show().LogLast;

        group[full].Files.CapacityBytes = Roomy;
        group.Pass(2_000);
        Assert.Equal(group[leader].Show().LogLast, group[full].Show().LogLast);
        Assert.True(group[full].Show().LogLast > held);
    }

    [Fact]
    public void SmallFollowerWithoutRoom_TakesNoMoreThanItsShortSegmentHolds_AndCatchesUpLater()
    {
        using var group = new StoreGroup(3, configure: WithMarks);
        ulong leader = Spread(group);
        ulong full = (leader % 3) + 1;
        Fill(group, full);
        group.Pass(700);
        ulong held = group[full].Show().LogLast;

        foreach (int length in new[] { 1, 1_000_000, 1_000_000, 1_000_000 })
        {
            group.Put(leader, "k", new string('x', length));
            group.Pass(500);
        }

        Assert.Equal((held + 1, held + 4), (group[full].Show().LogLast, group[leader].Show().LogLast));
        group[full].Files.CapacityBytes = Roomy;
        group.Pass(2_000);
        Assert.Equal(held + 4, group[full].Show().LogLast);
    }

    [Fact]
    public void NextCompaction_OutgrowsTheFreeSpace_TheLeaderMovesAway()
    {
        using var group = new StoreGroup(3, configure: static options => options with { DiskTightBytes = Mebi / 4 });
        ulong leader = Spread(group);
        group.Put(leader, "k", new string('x', 1_000_000));
        group.Pass(2_000);
        Fill(group, leader);
        group.Pass(6_000);
        Assert.Equal(leader, group[leader].Show().Status.LeaderStoreId);

        group[leader].EngineDisk.Level0CompactionBytes = Mebi;
        group.Pass(6_000);

        Assert.DoesNotContain(group[leader].Show().Status.LeaderStoreId, new[] { 0UL, leader });
    }

    private static StoreOptions WithMarks(StoreOptions options) => options with { DiskTightBytes = 16 * Mebi };

    /// <summary>Gives every store a disk with room; the one that leads.</summary>
    private static ulong Spread(StoreGroup group)
    {
        for (ulong id = 1; id <= 3; id++)
        {
            group[id].Files.CapacityBytes = Roomy;
        }

        ulong leader = group.AwaitLeader();
        group.Pass(500);
        return leader;
    }

    /// <summary>One MiB is left.</summary>
    private static void Fill(StoreGroup group, ulong store)
    {
        group[store].Files.CapacityBytes = Roomy;
        group[store].Files.CapacityBytes = Roomy - group[store].Files.FreeBytes("/") + Mebi;
    }

    private static StoreGroup.Answer Delete(StoreGroup group, ulong store, string key) => Submit(
        group, store, new Mutation { Kind = MutationKind.Delete, Key = StoreGroup.KeyOf(key) });

    private static StoreGroup.Answer Submit(StoreGroup group, ulong store, Mutation mutation)
    {
        var answer = new StoreGroup.Answer();
        var request = new Request { Id = 1_000, Write = new WriteCommand() };
        request.Write.Mutations.Add(mutation);
        group[store].Store!.Door.Submit(request, answer);
        return answer;
    }
}
