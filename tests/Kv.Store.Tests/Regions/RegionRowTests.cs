using Kv.Base;
using Kv.Engine;
using Kv.Testing.Files;
using Kv.Protocol;
using Kv.Protocol.Placement.V1;
using Kv.Protocol.V1;
using Kv.Store.Tests.Loops;

namespace Kv.Store.Tests.Regions;

/// <summary>Bugs that others had where regions change, each as it happened there (tests/known-bugs.md).</summary>
public sealed class RegionRowTests
{
    private const ulong Left = 2;
    private const ulong Right = 3;
    private const ulong Child = 1_000;

    private static readonly ulong[] All = [1, 2, 3];

    /// <summary>
    /// Row C6: a leader that stood still while its region was to be merged finds its lease over, and the neighbour has
    /// not begun without it.
    /// </summary>
    [Fact]
    public void C6_LeaderStandsStillWhileItsRegionIsMerged_ReadsNothingStale()
    {
        using StoreGroup group = LedApart(out ulong old);
        group.Merge(Right, Left, settle: false);
        foreach (string loop in (string[])["raft", "apply"])
        {
            group[old].Held.Add(loop);
        }

        group.Pass(2_500);
        ulong next = group.LeaderOf(Left);
        Assert.NotEqual(old, next);
        Assert.True(group[next].Store!.Regions().Count == 2, "nobody takes over what one store still leads");

        // Under its lease it would answer on this very thread.
        StoreGroup.Answer read = group.Get(old, "z");
        Assert.True(read.IsOpen || read.Error is not null);
        group[old].Held.Clear();
        group.Pass(10_000);
        group.Write("z", "newer");
        Assert.Equal("newer", group.Read("z"));
        group.AssertAlike();
    }

    /// <summary>
    /// Row C6: the region's log says that it is prepared, and its leader has yet to apply that. As long as it may
    /// read, nobody writes elsewhere what it would miss.
    /// </summary>
    [Fact]
    public void C6_LeaderHasYetToApplyThatItsRegionIsPrepared_ReadsNothingStale()
    {
        using StoreGroup group = LedApart(out ulong old);
        ulong before = group[old].Show(Right).LogLast;
        group.Merge(Right, Left, settle: false);
        Assert.True(group.PassUntil(() => group[old].Show(Right).LogLast > before, 1_000), "it prepares");
        group[old].Held.Add("apply");
        group.Pass(500);
        Assert.True(group[old].Show(Right).Status.Committed > before);
        Assert.All(All, store => Assert.Equal(before, group[store].Show(Right).Status.Applied));
        Assert.True(group.Get(old, "z").IsOpen, "its lease ended when it proposed that");

        // It stands still altogether, and the merge is given up without it.
        group[old].Held.Add("raft");
        group.Pass(3_000);
        group.Write("z", "newer");
        StoreGroup.Answer read = group.Get(old, "z");
        Assert.True(read.IsOpen || read.Error is not null);
        group[old].Held.Clear();
        group.Pass(10_000);
        Assert.Equal("newer", group.Read("z"));
        group.AssertAlike();
    }

    /// <summary>
    /// Row C7: a read that was confirmed before a split and is run after it belongs to another region.
    /// </summary>
    [Fact]
    public void C7_ReadConfirmedBeforeASplitAndRunAfterIt_IsSentToTheNewRegion()
    {
        using StoreGroup group = RegionOrders.TwoRegions();
        ulong follower = All.First(store => store != group.LeaderOf(Right));
        group[follower].Held.Add("read1");
        var request = new Request
        {
            RegionId = Right,
            Version = 1,
            Get = new GetCommand { Key = Google.Protobuf.ByteString.CopyFromUtf8("z"), Mode = ReadMode.ReadIndex },
        };
        var answer = new StoreGroup.Answer();
        group[follower].Store!.Door.Submit(request, answer);
        group.Pass(100);
        Assert.True(answer.IsOpen, "it waits to be run");

        group.Split(Right, "m"u8.ToArray(), Child);
        group.Pass(500);
        group.Write("z", "newer");
        group[follower].Held.Clear();
        group.Pass(100);

        Assert.Contains(answer.Error!.EpochNotMatch.CurrentRegions, route => route.Region.Id == Child);
    }

    /// <summary>Row C8: while a snapshot takes a peer's place, nobody reads half of it.</summary>
    [Fact]
    public void C8_ReadWhileASnapshotIsInstalled_IsAnsweredByNoHalfOfIt()
    {
        using StoreGroup group = RegionOrders.TwoRegions(
            options => options with { LogBytesTarget = 1, LogBytesKept = 1 });
        ulong behind = All.First(store => store != group.LeaderOf(Right) && store != group.LeaderOf(Left));
        group[behind].Crash(new DeterministicRandom(1));
        group.Pass(2_000);
        for (int i = 0; i < 200; i++)
        {
            group.Write($"{(char)('c' + (i % 20))}", $"round {i}");
        }

        group.Pass(5_000);
        group[behind].Start();
        int refused = 0;
        int answered = 0;
        for (int i = 0; i < 500; i++)
        {
            StoreGroup.Answer read = group.Get(behind, "d", ReadMode.ReadIndex);
            group.Pass(10);
            refused += read.Error is null ? 0 : 1;
            answered += read.Response?.Get is null ? 0 : 1;
            Assert.True(read.Response?.Get is null || read.Value == "round 181", read.Value);
        }

        Assert.True(refused > 0 && answered > 0, $"{refused} refused, {answered} answered");
    }

    /// <summary>
    /// Row C8: a read that was confirmed before the peer's place was taken, and one that comes while it is empty.
    /// </summary>
    [Fact]
    public void C8_ReadConfirmedBeforeTheInstall_IsRefusedInTheMiddleOfIt()
    {
        using StoreGroup group = RegionOrders.TwoRegions(
            options => options with { LogBytesTarget = 1, LogBytesKept = 1, RequestTimeoutMs = 600_000 });
        ulong behind = All.First(store => store != group.LeaderOf(Right) && store != group.LeaderOf(Left));
        group[behind].Held.Add("read1");
        StoreGroup.Answer before = group.Get(behind, "d", ReadMode.ReadIndex);
        group.Pass(100);
        group.Isolate(behind);
        for (int i = 0; i < 200; i++)
        {
            group.Write($"{(char)('c' + (i % 20))}", $"round {i}");
        }

        group.Pass(5_000);
        group.Heal();
        Assert.True(group.PassUntil(() => !Serves(), 60_000), "a snapshot takes its place");
        group[behind].Held.Add("snapshot");
        group.Settle();
        Assert.True(before.IsOpen, "it waits to be run");

        group[behind].Held.Remove("read1");
        StoreGroup.Answer meanwhile = group.Get(behind, "d", ReadMode.ReadIndex);
        group.Settle();
        Assert.False(Serves());
        Assert.Equal(Right, before.Error?.RegionNotFound?.RegionId);
        Assert.NotNull(meanwhile.Error);

        group[behind].Held.Clear();
        group.Pass(5_000);
        StoreGroup.Answer after = group.Get(behind, "d", ReadMode.ReadIndex);
        group.Pass(100);
        Assert.Equal("round 181", after.Value);

        bool Serves() => group[behind].Store!.Regions().Any(region => region.Id.Value == Right);
    }

    /// <summary>
    /// Row G4: a store that applies a split late, when its peer of the new region was replaced by another already.
    /// </summary>
    [Fact]
    public void G4_SplitIsAppliedWhereTheChildsPeerWasReplacedMeanwhile_OnlyTheNewPeerStays()
    {
        using StoreGroup group = RegionOrders.TwoRegions();
        ulong behind = All.First(store => store != group.LeaderOf(Right) && store != group.LeaderOf(Left));
        group[behind].Held.Add("apply");
        group.Split(Right, "m"u8.ToArray(), Child);
        group.Pass(1_000);
        ulong first = Child + behind;
        group.ChangePeer(Child, PeerStepKind.Remove, first, behind);
        group.Pass(500);
        group.ChangePeer(Child, PeerStepKind.AddLearner, peer: 2_000, behind);
        group.Pass(2_000);

        group[behind].Held.Clear();
        group.Pass(30_000);

        RegionDescriptor child = group[behind].Store!.Regions().Single(region => region.Id.Value == Child);
        Assert.Equal(2_000UL, child.PeerOn(new StoreId(behind))!.Value.Id.Value);
        Assert.Equal(Child, group[behind].Show(Child).Status.Region.Id);
        group.AssertAlike();
    }

    /// <summary>
    /// Row G4: a store that applies a split late, when the new region has removed its peer there: it is born, goes, and
    /// its id stays refused.
    /// </summary>
    [Fact]
    public void G4_SplitIsAppliedWhereTheChildsPeerWasRemovedMeanwhile_NothingOfItStays()
    {
        using StoreGroup group = RegionOrders.TwoRegions();
        ulong behind = All.First(store => store != group.LeaderOf(Right) && store != group.LeaderOf(Left));
        group[behind].Held.Add("apply");
        group.Split(Right, "m"u8.ToArray(), Child);
        group.Pass(1_000);
        ulong first = Child + behind;
        group.ChangePeer(Child, PeerStepKind.Remove, first, behind);
        group.Pass(2_000);

        group[behind].Held.Clear();
        group.Pass(30_000);
        AssertGone();
        group.Restart(behind);
        AssertGone();

        group.ChangePeer(Child, PeerStepKind.AddLearner, first, behind);
        group.Pass(5_000);
        AssertGone();
        group.ChangePeer(Child, PeerStepKind.Remove, first, behind);
        group.Pass(1_000);
        group.ChangePeer(Child, PeerStepKind.AddLearner, peer: 2_000, behind);
        group.Pass(5_000);
        group.AssertAlike();

        void AssertGone()
        {
            Assert.Equal([Left, Right], group[behind].Store!.Regions().Select(region => region.Id.Value));
            Assert.Null(group[behind].Engine.Get(Kv.Engine.ColumnFamily.Data, KeySpace.ToInternal("z"u8)));
            Assert.Null(group[behind].Log!.Find(Child));
            Assert.Equal("of z", group.Read("z"));
        }
    }

    /// <summary>
    /// Row G4: a store that applies a split late, when the new region's log is cut already and its peer there would be
    /// made from a snapshot. None takes the place of what the split has yet to make.
    /// </summary>
    [Fact]
    public void G4_SplitIsAppliedWhereTheChildNeedsASnapshotAlready_ThePeerIsBornFirst()
    {
        using StoreGroup group = RegionOrders.TwoRegions(
            options => options with { LogBytesTarget = 1, LogBytesKept = 1 });
        ulong behind = All.First(store => store != group.LeaderOf(Right) && store != group.LeaderOf(Left));
        group[behind].Held.Add("apply");
        group.Split(Right, "m"u8.ToArray(), Child);
        group.Pass(1_000);
        ulong born = group[group.LeaderOf(Child)].Show(Child).LogFirst;
        for (int i = 0; i < 200; i++)
        {
            group.Write($"{(char)('m' + (i % 14))}", $"round {i}");
        }

        group.Pass(5_000);
        Assert.True(group[group.LeaderOf(Child)].Show(Child).LogFirst > born + 100, "the child's log was cut");
        Assert.Equal([Left, Right], group[behind].Store!.Regions().Select(region => region.Id.Value));

        group[behind].Held.Clear();
        group.Pass(20_000);

        Assert.Equal(Child + behind, group[behind].Store!.Regions()[^1].PeerOn(new StoreId(behind))!.Value.Id.Value);
        group.AssertAlike();
        group.Restart(behind);
        group.AssertAlike();
    }

    /// <summary>Row G4: a split whose new region would have the id of one that is there, or that was.</summary>
    [Fact]
    public void G4_ChildsIdIsTakenAlready_SplitIsRefusedAndNothingChanges()
    {
        using StoreGroup group = RegionOrders.TwoRegions();
        AssertRefused(Left);
        group.Split(Right, "m"u8.ToArray(), Child);
        group.Pass(1_000);
        group.Merge(Child, Right);
        group.Pass(2_000);
        AssertRefused(Child);

        group.Split(Right, "m"u8.ToArray(), Child + 10);
        group.Pass(1_000);
        Assert.Equal(3, group[1].Store!.Regions().Count);
        group.AssertAlike();

        void AssertRefused(ulong taken)
        {
            ulong leader = group.LeaderOf(Right);
            group.Split(Right, "m"u8.ToArray(), taken);
            group.Pass(1_000);
            Assert.Contains(
                group[leader].Reports.SelectMany(report => report.Refusals),
                refusal => refusal.Reason == $"there is or was a region {taken} already");
            Assert.Equal([Left, Right], group[leader].Store!.Regions().Select(region => region.Id.Value));
        }
    }

    /// <summary>Row G6: whenever power goes around a split, every key has one region on every store.</summary>
    [Fact]
    public void G6_PowerGoesAtAnyMomentOfASplit_NoGapAndNoOverlap()
    {
        int split = 0;
        for (int moment = 0; moment < 12; moment++)
        {
            using StoreGroup group = RegionOrders.TwoRegions();
            group.Split(Right, "m"u8.ToArray(), Child);
            for (int turn = 0; turn < moment; turn++)
            {
                foreach (ulong store in All)
                {
                    group[store].TurnWoken(group.Now);
                }

                group.DeliverWire();
            }

            group.Restart(All);
            group.Pass(5_000);

            Assert.All(All, store => AssertCovered(group[store].Store!.Regions()));

            Assert.Equal("of z", group.Read("z"));
            split += group[1].Store!.Regions().Count == 3 ? 1 : 0;
        }

        Assert.InRange(split, 1, 11);
    }

    /// <summary>
    /// Row G6: a store whose disk fails while it writes a split has all of it or nothing at its next start, before
    /// anybody else can mend it.
    /// </summary>
    [Fact]
    public void G6_DiskFailsInTheMiddleOfASplit_NoGapAtTheNextStart()
    {
        var counts = new HashSet<int>();
        for (ulong seed = 1; seed <= 20; seed++)
        {
            using StoreGroup group = RegionOrders.TwoRegions();
            group.Pass(2_000);
            ulong leader = group.LeaderOf(Right);
            group[leader].EngineDisk.FailNext(MemoryEngineSite.SyncWal);
            group.Split(Right, "m"u8.ToArray(), Child);
            group.Settle();
            Assert.IsType<EngineException>(group[leader].Failure);

            group[leader].Crash(new DeterministicRandom(seed));
            group[leader].Start();

            AssertCovered(group[leader].Store!.Regions());
            counts.Add(group[leader].Store!.Regions().Count);
        }

        Assert.Equal([2, 3], counts.Order());
    }

    /// <summary>
    /// Row G8: the region's log has its preparation before the write, and whoever took the write did not know that yet.
    /// </summary>
    [Fact]
    public void G8_WriteIsOrderedBehindThePreparation_IsRefusedWhenItIsApplied()
    {
        using StoreGroup group = LedApart(out ulong old);
        ulong before = group[old].Show(Right).LogLast;
        group.Merge(Right, Left, settle: false);
        Assert.True(group.PassUntil(() => group[old].Show(Right).LogLast > before, 1_000), "it prepares");
        group[old].Held.Add("apply");
        StoreGroup.Answer write = group.Put(old, "z", "late");
        group.Settle();
        Assert.True(write.IsOpen, "it is in the log");
        Assert.Equal(before + 2, group[old].Show(Right).LogLast);

        group[old].Held.Clear();
        group.Pass(1_000);

        Assert.Contains("being merged", write.Error!.ServerIsBusy.Reason);
        Assert.Equal("of z", group.Read("z"));
        Assert.Single(group[old].Store!.Regions());
        group.AssertAlike();
    }

    /// <summary>
    /// Row G15: region time, by which outcomes age, comes from wall clocks that are hours apart and are set while a
    /// store runs. It never goes back, and callers without a stamp of their own are served all the same.
    /// </summary>
    [Fact]
    public void G15_WallClocksJumpByHours_RegionTimeNeverGoesBack()
    {
        using StoreGroup group = RegionOrders.TwoRegions();
        ulong time = group.Write("z", "before").Response!.RegionTime;
        ulong next = group.LeaderOf(Right);
        foreach (int hours in (int[])[5, 2, 6, 1])
        {
            // Two at a time: one alone would go by the others.
            next = (next % 3) + 1;
            foreach (ulong wrong in (ulong[])[next, (next % 3) + 1])
            {
                group[wrong].WallClockOffset = TimeSpan.FromHours(hours);
                group.Restart(wrong);
                group[wrong].WallClockOffset = TimeSpan.Zero;
                group.Pass(1_000);
            }

            group[group.LeaderOf(Right)].Store!.TransferLeader(new RegionId(Right), new StoreId(next), static _ => { });
            group.Pass(1_000);
            Assert.Equal(next, group.LeaderOf(Right));

            for (int i = 0; i < 5; i++)
            {
                ulong later = group.Write("z", $"{hours} {i}").Response!.RegionTime;
                Assert.True(later >= time, $"{time - later} microseconds back, {hours} hours off");
                time = later;
            }
        }

        group.AssertAlike();
    }

    /// <summary>Two others agree: the third goes by them, and what it writes is not from tomorrow.</summary>
    [Theory]
    [InlineData(5)]
    [InlineData(-5)]
    public void StoreWhoseWallClockIsWrong_GoesByTheOthers(int hours)
    {
        using StoreGroup group = RegionOrders.TwoRegions();
        ulong next = (group.LeaderOf(Right) % 3) + 1;
        group[next].WallClockOffset = TimeSpan.FromHours(hours);
        group.Restart(next);
        group.Pass(1_000);
        group[group.LeaderOf(Right)].Store!.TransferLeader(new RegionId(Right), new StoreId(next), static _ => { });
        group.Pass(1_000);
        Assert.Equal(next, group.LeaderOf(Right));

        // The clock of these stores began in 1970.
        long microseconds = (long)group.Write("z", "now").Response!.RegionTime - (group.Now.Nanoseconds / 1_000);
        Assert.InRange(microseconds, -1_000_000, 1_000_000);
    }

    /// <summary>Row G16: a bound belongs to the region that begins there, whatever bytes it is made of.</summary>
    [Fact]
    public void G16_KeysAtTheBoundsOfRegions_BelongToTheOneThatBeginsThere()
    {
        using StoreGroup group = RegionOrders.TwoRegions();
        string[] bounds = ["m", "m\0", "m\0\0", "ma", "\u007f", "\u00ff", "\u00ff\u00ff"];
        ulong child = Child;
        foreach (string bound in bounds)
        {
            ulong region = group[1].Store!.Regions().Single(
                r => r.Contains(KeySpace.ToInternal(StoreGroup.KeyOf(bound).Span))).Id.Value;
            group.Split(region, StoreGroup.KeyOf(bound).ToByteArray(), child);
            group.Pass(1_000);
            child += 10;
        }

        Assert.Equal(2 + bounds.Length, group[1].Store!.Regions().Count);
        string[] keys =
        [
            .. bounds, "l\u007f", "m\0\0\0", "m\u0001", "m`\u007f", "\u007f\u007f", "~\u007f", "\u00fe\u00ff",
            "\u00ff\0", "\u00ff\u00ff\u00ff",
        ];
        foreach (string key in keys)
        {
            group.Write(key, $"of {key}");
        }

        foreach (string key in keys)
        {
            Assert.Equal($"of {key}", group.Read(key));
            byte[] internalKey = KeySpace.ToInternal(StoreGroup.KeyOf(key).Span);
            Assert.Single(group[1].Store!.Regions(), region => region.Contains(internalKey));
        }

        // The least key there is: none may have it, so that no bound can mean "from the start" twice.
        Assert.NotNull(group.Put(group.LeaderOf(Left), "", "x").Error?.InvalidRequest);
        group.AssertAlike();
    }

    private static void AssertCovered(IEnumerable<RegionDescriptor> regions)
    {
        byte[] at = KeySpace.UserStart;
        foreach (RegionDescriptor region in regions)
        {
            Assert.Equal(at, region.Start);
            at = region.End;
        }

        Assert.Equal(KeySpace.UserEnd, at);
    }

    /// <summary>Two neighbours, the right one led by this store, the left one by another.</summary>
    private static StoreGroup LedApart(out ulong right)
    {
        StoreGroup group = RegionOrders.TwoRegions();
        right = group.LeaderOf(Right);
        if (group.LeaderOf(Left) == right)
        {
            var other = new StoreId(right == 1 ? 2UL : 1UL);
            group[right].Store!.TransferLeader(new RegionId(Left), other, static _ => { });
            group.Pass(1_000);
        }

        return group;
    }
}
