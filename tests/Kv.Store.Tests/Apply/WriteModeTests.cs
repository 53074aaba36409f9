using Kv.Base;
using Kv.Protocol;
using Kv.Protocol.Raft.V1;
using Kv.Protocol.V1;
using Kv.Store.Apply;
using Kv.Store.Meta;
using Kv.Store.Tests.Loops;

namespace Kv.Store.Tests.Apply;

/// <summary>A region's write mode (Read-only law), and its memory of a standby's views (Standby law).</summary>
public sealed class WriteModeTests
{
    [Fact]
    public void ReadOnlyRegion_RejectsWrites_ButNotReadsChecksOrAStandbysService()
    {
        using var group = new StoreGroup(3);
        ulong leader = group.AwaitLeader();
        Ask(group, leader, Write(ApplyRig.Put("a", "1")));
        Set(group, leader, epoch: 2, WriteModeKind.Standby);

        Mutation[] writes =
        [
            ApplyRig.Put("a", "2"), ApplyRig.Delete("a"), ApplyRig.DeleteRange("a", "b"), ApplyRig.Append("a", "x"),
            ApplyRig.Sequence("a", 1), ApplyRig.SequenceReset("a", 0),
        ];
        Assert.All(writes, write => Assert.Equal(
            new InvalidRequest { Denied = Denial.NoRight, ReadOnly = true, NotPrimary = true },
            Ask(group, leader, Write(write)).Error.InvalidRequest));

        var check = new Mutation(ApplyRig.CompareAndDelete("a", ApplyRig.Value("1"))) { Kind = MutationKind.Check };
        Assert.Equal(WriteOutcome.Applied, Ask(group, leader, Write(check)).Write.Outcome);
        Assert.Null(Ask(group, leader, Write(ApplyRig.Sequence("a", 0))).Error);
        Assert.Null(Ask(group, leader, new Request(Write(writes[0])) { FromStandbyService = true }).Error);
    }

    [Fact]
    public void RetryOfAWriteFromBefore_GetsItsOutcome()
    {
        using var group = new StoreGroup(1);
        ulong leader = group.AwaitLeader();
        Request put = Write(ApplyRig.Put("a", "1"));
        put.Write.Identity = new WriteIdentity { Session = StoreGroup.KeyOf("sixteen bytes..."), Sequence = 1 };
        put.Write.Identity.Stamp = Ask(group, leader, Write(ApplyRig.Put("b", ""))).RegionTime;
        ulong revision = Ask(group, leader, put.Clone()).Write.Revision;

        Set(group, leader, epoch: 2, WriteModeKind.Maintenance);

        Assert.Equal(revision, Ask(group, leader, put).Write.Revision);
    }

    [Fact]
    public void Mode_OutlastsARestart_AndOnlyAHigherEpochReplacesIt()
    {
        using var group = new StoreGroup(1);
        Set(group, group.AwaitLeader(), epoch: 5, WriteModeKind.Demoted);
        group.Pass(10_000);
        group[1].Kill();
        group[1].Start();
        ulong leader = group.AwaitLeader();

        Assert.Equal(WriteModeKind.Demoted, Set(group, leader, epoch: 5, WriteModeKind.Writable).Kind);
        Assert.NotNull(Ask(group, leader, Write(ApplyRig.Put("a", "1"))).Error);
        Assert.Equal(WriteModeKind.Writable, Set(group, leader, epoch: 6, WriteModeKind.Writable).Kind);
        Assert.Null(Ask(group, leader, Write(ApplyRig.Put("a", "1"))).Error);
    }

    [Fact]
    public void Merge_TakesTheNewerMode_AndTheOlderView()
    {
        var mode = new WriteMode { Epoch = 3, Kind = WriteModeKind.Demoted };
        SiteState? one = SiteStates.WithMode(View(null, standby: 1, stamp: 20, previous: 0), mode, promotedAt: 0);
        SiteState? other =
            SiteStates.WithMode(View(null, standby: 1, stamp: 10, previous: 0), new() { Epoch = 2 }, promotedAt: 0);

        Assert.All([SiteStates.Merged(one, other), SiteStates.Merged(other, one)], merged =>
            Assert.Equal((mode, 10UL), (merged!.Mode, SiteStates.StampOf(merged, 1))));
        Assert.Null(SiteStates.Merged(null, null));
    }

    [Fact]
    public void RegionThatLostAView_KeepsSayingSo_WhateverOtherStandbysDo()
    {
        SiteState? site = View(null, standby: 1, stamp: 10, previous: 0);

        site = View(View(site, standby: 1, stamp: 30, previous: 20), standby: 2, stamp: 40, previous: 0);

        Assert.Equal(10UL, SiteStates.StampOf(site, 1));
    }

    [Fact]
    public void LargestState_IsWrittenAndRead()
    {
        var mode = new WriteMode { Epoch = ulong.MaxValue, Kind = WriteModeKind.Demoted, PrimaryClusterId = 1 };
        SiteState? promoted = SiteStates.WithMode(null, mode, promotedAt: 1);
        SiteState? site = Enumerable.Range(1, 20)
            .Aggregate(promoted, (state, id) => View(state, (ulong)id, stamp: 1, previous: 0));
        var applied = new AppliedState(new LogIndex(1), new Term(1), 1, 1, 1) { MarkedKeys = 1, Site = site };
        byte[] bytes = new byte[AppliedState.BytesMax];
        int length = applied.Write(bytes);

        Assert.Equal(SiteStates.StandbysMax, site!.Standbys.Count);
        Assert.Equal(applied, AppliedState.Read(bytes.AsSpan(0, length)));
        Assert.All(Enumerable.Range(0, length), cut =>
            Assert.Throws<MalformedDataException>(() => AppliedState.Read(bytes.AsSpan(0, cut))));
    }

    [Theory]
    [InlineData("", true)]
    [InlineData("a", false)]
    public void WriteOfAService_NeedsTheRightToWriteAllKeys(string start, bool isAllowed)
    {
        var grant = new AccessGrant { Right = AccessRight.Write, StartKey = StoreGroup.KeyOf(start) };
        var rights = new Protocol.Access.UserRights(
            [new AccessRole { Grants = { grant, new AccessGrant { Right = AccessRight.Monitor } } }]);
        bool Allows(ulong epoch, WriteModeKind kind) =>
            rights.FindMissing(new Request { WriteMode = new() { Epoch = epoch, Kind = kind } }) is null;

        var put = new Request(Write(ApplyRig.Put("b", ""))) { FromStandbyService = true };
        Assert.Equal(isAllowed, rights.FindMissing(put) is null);
        Assert.Equal(isAllowed, Allows(WriteModes.UpgradeEpoch, WriteModeKind.Standby));
        Assert.False(Allows(WriteModes.UpgradeEpoch, WriteModeKind.Writable) || Allows(2, WriteModeKind.Standby));
    }

    private static SiteState? View(SiteState? site, ulong standby, ulong stamp, ulong previous) =>
        SiteStates.WithView(site, new StandbyView { StandbyId = standby, Stamp = stamp, PreviousStamp = previous });

    private static Request Write(Mutation mutation) =>
        new() { Write = new() { Mutations = { mutation } }, AnySite = true };

    private static WriteMode Set(StoreGroup group, ulong store, ulong epoch, WriteModeKind kind) =>
        Ask(group, store, new Request { WriteMode = new() { Epoch = epoch, Kind = kind } }).WriteMode.Mode;

    private static Response Ask(StoreGroup group, ulong store, Request request)
    {
        StoreGroup.Answer answer = group.Ask(store, request);
        Assert.True(group.PassUntil(() => !answer.IsOpen, 1_000));
        return answer.Response!;
    }
}
