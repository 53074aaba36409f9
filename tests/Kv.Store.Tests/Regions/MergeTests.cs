using Kv.Base;
using Kv.Protocol;
using Kv.Protocol.Placement.V1;
using Kv.Protocol.Raft.V1;
using Kv.Protocol.V1;
using Kv.Store.Tests.Loops;

namespace Kv.Store.Tests.Regions;

/// <summary>Merges on the shipped loops, three stores in one thread (Merge law).</summary>
public sealed class MergeTests
{
    /// <summary>All keys before "b".</summary>
    private const ulong Left = 2;

    /// <summary>All keys from "b" on.</summary>
    private const ulong Right = 3;

    private static readonly ulong[] All = [1, 2, 3];

    [Theory]
    [InlineData(Right, Left)]
    [InlineData(Left, Right)]
    public void Merge_OfNeighbours_OneServesBothRangesAndTheOtherIsGone(ulong source, ulong target)
    {
        using StoreGroup group = RegionOrders.TwoRegions();

        group.Merge(source, target);
        group.Pass(2_000);

        foreach (ulong store in All)
        {
            RegionDescriptor region = Assert.Single(group[store].Store!.Regions());
            Assert.Equal(target, region.Id.Value);
            Assert.Equal(2UL, region.Epoch.Version);
            Assert.Equal(KeySpace.UserStart, region.Start);
            Assert.Equal(KeySpace.UserEnd, region.End);
            Assert.Null(group[store].Log!.Find(source));
        }

        Assert.Equal("of a", group.Read("a"));
        Assert.Equal("of z", group.Read("z"));
        group.Write("a", "new a");
        group.Write("z", "new z");
        Assert.Equal("new a", group.Read("a"));
        group.AssertAlike();
    }

    [Fact]
    public void Merge_ThenPowerGoesEverywhere_AllDataIsThere()
    {
        using StoreGroup group = RegionOrders.TwoRegions();
        group.Merge(Right, Left);
        group.Pass(200);
        group.Write("z", "after");

        group.Restart(All);

        Assert.All(All, store => Assert.Single(group[store].Store!.Regions()));
        Assert.Equal("of a", group.Read("a"));
        Assert.Equal("after", group.Read("z"));
        group.AssertAlike();
    }

    /// <summary>Revision law: it rises per key for the key's whole life.</summary>
    [Fact]
    public void Merge_RevisionsGoOnAboveBoth()
    {
        using StoreGroup group = RegionOrders.TwoRegions();
        ulong before = group.Write("z", "before").Revision;
        Assert.True(before > 20, "the right region has had more writes");

        group.Merge(Right, Left);
        group.Pass(200);

        Assert.True(group.Write("a", "after").Revision > before);
    }

    /// <summary>Row G8: a write behind the preparation would be lost with the region.</summary>
    [Fact]
    public void G8_WritesAndReadsOfARegionThatIsPrepared_WaitForTheNeighbour()
    {
        using StoreGroup group = RegionOrders.TwoRegions();
        ulong behind = All.First(store => store != group.LeaderOf(Right) && store != group.LeaderOf(Left));
        group[behind].Held.Add("apply");
        group.Merge(Right, Left);
        group.Pass(200);

        StoreGroup.Answer write = group.Submit(group.LeaderOf(Right), RegionOrders.Identified(1, "z", "late"));
        StoreGroup.Answer read = group.Get(group.LeaderOf(Right), "z");
        StoreGroup.Answer follower = group.Get(behind, "z", ReadMode.ReadIndex);
        group.Pass(100);
        Assert.Contains("being merged", write.Error!.ServerIsBusy.Reason);
        Assert.Contains("being merged", read.Error!.ServerIsBusy.Reason);
        Assert.True(follower.IsOpen, "its leader answers no new read");

        group[behind].Held.Clear();
        group.Pass(200);
        Assert.Equal("of z", group.Read("z"));
        group.Write("z", "late");
        group.AssertAlike();
    }

    /// <summary>Once law: the neighbour remembers what the region had executed (row H3).</summary>
    [Fact]
    public void H3_RetryOfAWriteFromBeforeTheMerge_GetsTheFirstOutcome()
    {
        using StoreGroup group = RegionOrders.TwoRegions();
        ulong revision = group.Submit(group.LeaderOf(Right), RegionOrders.Identified(1, "z", "once")).Revision;
        group.Write("z", "newer");
        group.Merge(Right, Left);
        group.Pass(200);

        StoreGroup.Answer retry = group.Submit(group.LeaderOf(Left), RegionOrders.Identified(1, "z", "once"));

        Assert.Equal(revision, retry.Revision);
        Assert.Equal("newer", group.Read("z"));
        group.Restart(All);
        Assert.Equal(revision, group.Submit(group.LeaderOf(Left), RegionOrders.Identified(1, "z", "once")).Revision);
    }

    /// <summary>Once law: of a batch that a split had cut, one half was written before the merge.</summary>
    [Fact]
    public void OtherHalfOfABatch_ComesAfterTheMerge_IsWrittenToo()
    {
        using StoreGroup group = RegionOrders.TwoRegions();
        group.Submit(group.LeaderOf(Right), RegionOrders.Identified(1, "z", "half"));
        group.Merge(Right, Left);
        group.Pass(200);

        Assert.Null(group.Submit(group.LeaderOf(Left), RegionOrders.Identified(1, "a", "half")).Error);

        Assert.Equal("half", group.Read("a"));
        Assert.Equal("half", group.Read("z"));
    }

    [Fact]
    public void Merge_WithAStoreDown_IsNotBegun()
    {
        using StoreGroup group = RegionOrders.TwoRegions();
        ulong target = group.LeaderOf(Left);
        group[All.First(store => store != target)].Crash(new DeterministicRandom(1));
        group.Pass(8_000);

        group.Merge(Right, Left);

        group.Pass(500);
        IEnumerable<OrderRefusal> refusals =
            group[group.LeaderOf(Left)].Reports.SelectMany(report => report.Refusals);
        Assert.Contains(refusals, refusal => refusal.Reason.Contains("is unreachable"));
        group.Write("z", "goes on");
    }

    [Fact]
    public void Merge_WithACongestedLink_IsNotBegun()
    {
        using StoreGroup group = RegionOrders.TwoRegions();
        ulong slow = All.First(store => store != group.LeaderOf(Left) && store != group.LeaderOf(Right));
        group.InTransit = (from, _, envelope) => envelope.Heartbeat?.Link?.AppendEcho -= from == slow ? 1_000_000u : 0;
        for (int i = 0; i < 30; i++)
        {
            group.Write("a", "keeps the link busy");
            group.Pass(100);
        }

        group.Merge(Right, Left);

        group.Pass(500);
        IEnumerable<OrderRefusal> refusals =
            group[group.LeaderOf(Left)].Reports.SelectMany(report => report.Refusals);
        Assert.Contains(refusals, refusal => refusal.Reason.Contains($"store {slow} has a congested link"));
        group.Write("z", "goes on");
    }

    /// <summary>
    /// Row G7: the target gives the merge up, and only then the source goes on; the peer that lagged comes after.
    /// </summary>
    [Fact]
    public void G7_StoreThatFallsSilentWhileRegionsMerge_BothGoOnByThemselves()
    {
        using StoreGroup group = RegionOrders.TwoRegions();
        ulong behind = All.First(store => store != group.LeaderOf(Right) && store != group.LeaderOf(Left));
        group[behind].Held.Add("apply");
        group.Merge(Right, Left);
        group.Pass(200);
        group[behind].Crash(new DeterministicRandom(3));

        group.Pass(8_000);

        group.Write("a", "goes on");
        group.Write("z", "goes on too");
        Assert.Equal(2, group[group.LeaderOf(Left)].Store!.Regions().Count);
        group[behind].Start();
        group.Pass(3_000);
        group.AssertAlike();

        // Nothing of the first attempt stands in the way of another.
        group.Merge(Right, Left);
        group.Pass(500);
        Assert.All(All, store => Assert.Single(group[store].Store!.Regions()));
        Assert.Equal("goes on too", group.Read("z"));
        group.AssertAlike();
    }

    /// <summary>
    /// Row G7: just when the target's patience ends, what it has waited for comes, and leaders move. All stores take
    /// the same way out.
    /// </summary>
    [Fact]
    public void G7_LeadersMoveWhenAMergeIsDecided_MergedEverywhereOrNowhere()
    {
        const int Moments = 16;
        int merged = 0;
        for (int moment = 0; moment < Moments; moment++)
        {
            using StoreGroup group = RegionOrders.TwoRegions(options => options with { StoreSilenceMs = 60_000 });
            ulong behind = All.First(store => store != group.LeaderOf(Right) && store != group.LeaderOf(Left));
            group[behind].Held.Add("apply");
            group.Merge(Right, Left);
            group.Pass(4_600 + (50 * moment));
            group[behind].Held.Clear();
            for (int i = 0; i < moment; i++)
            {
                group.Turn();
            }

            foreach (ulong store in All)
            {
                // Only the one that leads takes it.
                var next = new StoreId((store % 3) + 1);
                group[store].Store!.TransferLeader(new RegionId(Left), next, static _ => { });
                group[store].Store!.TransferLeader(new RegionId(Right), next, static _ => { });
            }

            group.Pass(15_000);
            int regions = group[1].Store!.Regions().Count;
            Assert.All(All, store => Assert.Equal(regions, group[store].Store!.Regions().Count));
            group.Write("a", "goes on");
            group.Write("z", "goes on too");
            group.AssertAlike();
            merged += regions == 1 ? 1 : 0;
        }

        Assert.InRange(merged, 1, Moments - 1);
    }

    /// <summary>
    /// The target gives the merge up, and the store that leads the source cannot hear it from there: a third one tells
    /// it.
    /// </summary>
    [Fact]
    public void StoresThatLeadTheTwo_AreCutOffFromEachOther_TheSourceGoesOnAllTheSame()
    {
        using StoreGroup group = RegionOrders.TwoRegions();
        ulong source = group.LeaderOf(Right);
        ulong target = group.LeaderOf(Left);
        Assert.NotEqual(source, target);
        ulong between = All.First(store => store != source && store != target);
        group[between].Held.Add("apply");
        group.Merge(Right, Left);
        group.Pass(200);
        group.Cut(source, target);
        group.Pass(4_000);
        group[between].Held.Remove("apply");
        group.Pass(6_000);

        group.Write("z", "goes on");
        Assert.Equal(source, group.LeaderOf(Right));
        Assert.Equal("goes on", group.Read("z"));
    }

    /// <summary>
    /// Where the source is led, the target's peer has stopped: nobody there prepares the merge, nor hears that it was
    /// given up. The target must not wait for ever, or its stopped peer could never be replaced.
    /// </summary>
    [Fact]
    public void PeerOfTheTargetHasStopped_WhereTheSourceIsLed_TheTargetGoesOn()
    {
        using StoreGroup group = RegionOrders.TwoRegions();
        ulong target = group.LeaderOf(Left);
        ulong source = All.First(store => store != target);
        group[source].Kill();
        group[source].Quarantine(Left);
        group[source].Start();
        group.Pass(3_000);
        group[group.LeaderOf(Right)].Store!.TransferLeader(new RegionId(Right), new StoreId(source), static _ => { });
        group.Pass(500);
        Assert.Equal(source, group.LeaderOf(Right));
        target = group.LeaderOf(Left);

        group.Merge(Right, Left);
        Assert.Contains("is being merged", group.MergeRefusal(Left), StringComparison.Ordinal);
        group.Pass(8_000);

        Assert.Equal(target, group.LeaderOf(Left));
        Assert.DoesNotContain("is being merged", group.MergeRefusal(Left), StringComparison.Ordinal);
        group.Write("a", "goes on");
        group.Write("z", "goes on");
    }

    /// <summary>
    /// The store that led the source is cut off from the target's leader just before the merge is committed: what it
    /// still holds is prepared for ever, and sends callers on to the stores that know better.
    /// </summary>
    [Fact]
    public void StoreThatLedTheSource_MissesTheEndOfTheMerge_BidsNobodyWait()
    {
        using StoreGroup group = RegionOrders.TwoRegions();
        ulong source = group.LeaderOf(Right);
        ulong target = group.LeaderOf(Left);
        Assert.NotEqual(source, target);
        ulong between = All.First(store => store != source && store != target);
        group[between].Held.Add("apply");
        group.Merge(Right, Left);
        group.Pass(200);
        group.Cut(source, target);
        group[between].Held.Remove("apply");
        group.Pass(3_000);
        Assert.Single(group[target].Store!.Regions());
        Assert.Single(group[between].Store!.Regions());
        Assert.Equal(2, group[source].Store!.Regions().Count);

        StoreGroup.Answer write = group.Submit(source, RegionOrders.Identified(1, "z", "late"));
        StoreGroup.Answer read = group.Get(source, "z");
        StoreGroup.Answer follower = group.Get(source, "z", ReadMode.ReadIndex);
        group.Pass(100);
        Assert.All([write, read, follower], answer => Assert.NotNull(answer.Error?.NotLeader));
        Assert.Equal("of z", group.Read("z"));

        group.Heal();
        group.Pass(3_000);
        Assert.Single(group[source].Store!.Regions());
        group.AssertAlike();
    }

    /// <summary>Row G9: what a region waits for outlives a restart, and the log behind which it stands.</summary>
    [Fact]
    public void G9_PowerGoesWhileTheSourceIsPrepared_TheMergeIsStillDecided()
    {
        using StoreGroup group = RegionOrders.TwoRegions();
        ulong behind = All.First(store => store != group.LeaderOf(Right) && store != group.LeaderOf(Left));
        group[behind].Held.Add("apply");
        group.Merge(Right, Left);
        group.Pass(200);

        group.Restart(All);
        group.Pass(15_000);

        Assert.Equal("of a", group.Read("a"));
        Assert.Equal("of z", group.Read("z"));
        group.Write("z", "after");
        group.AssertAlike();
    }

    /// <summary>Row G9: when power goes, no log holds anything of the merge any more.</summary>
    [Fact]
    public void G9_LogsAreCutBeyondTheMergeBeforePowerGoes_TheMergeIsStillDecided()
    {
        using StoreGroup group = RegionOrders.TwoRegions(options => options with
        {
            LogBytesTarget = 1,
            LogBytesKept = 1,
            DurableIntervalMs = 100,
            StoreSilenceMs = 60_000,
        });
        ulong behind = All.First(store => store != group.LeaderOf(Right) && store != group.LeaderOf(Left));
        group[behind].Held.Add("apply");
        group.Merge(Right, Left);
        group.Pass(3_500);
        foreach (ulong store in All.Where(store => store != behind))
        {
            foreach (ulong region in (ulong[])[Left, Right])
            {
                RegionShowResponse shown = group[store].Show(region);
                Assert.True(shown.LogFirst > shown.LogLast, $"the log of region {region} on store {store} is not cut");
            }
        }

        foreach (ulong store in All)
        {
            group[store].Crash(new DeterministicRandom(store));
        }

        foreach (ulong store in All)
        {
            group[store].Start();
        }

        group[behind].Held.Add("apply");
        group.Pass(2_500);
        StoreGroup.Answer write = group.Submit(group.LeaderOf(Right), RegionOrders.Identified(1, "z", "late"));
        Assert.Contains("being merged", write.Error?.ServerIsBusy?.Reason);

        group[behind].Held.Clear();
        group.Pass(10_000);
        Assert.All(All, store => Assert.Single(group[store].Store!.Regions()));
        Assert.Equal("of a", group.Read("a"));
        Assert.Equal("of z", group.Read("z"));
        group.AssertAlike();
    }

    /// <summary>
    /// Row G11: two changes of one region are ordered by its log, and the second one finds it changed, however far the
    /// first one is.
    /// </summary>
    [Fact]
    public void G11_SplitComesWhileTheRegionIsMerged_OneOfThemHappens()
    {
        var counts = new HashSet<int>();
        int turns = 0;
        while (TryAtOnce(turns, out int count))
        {
            counts.Add(count);
            turns++;
        }

        Assert.InRange(turns, 5, 100);
        Assert.Equal([1, 3], counts.Order());
    }

    /// <summary>False = the merge is over after so many turns.</summary>
    private static bool TryAtOnce(int turns, out int count)
    {
        using StoreGroup group = RegionOrders.TwoRegions();
        ulong leader = group.LeaderOf(Right);
        group.Merge(Right, Left, settle: false);
        for (int i = 0; i < turns; i++)
        {
            group.Turn();
        }

        count = group[leader].Store!.Regions().Count;
        if (count == 1)
        {
            return false;
        }

        group.Split(Right, "m"u8.ToArray(), child: 1_000);
        group.Settle();
        group.Pass(10_000);

        Assert.Equal("of a", group.Read("a"));
        Assert.Equal("of c", group.Read("c"));
        Assert.Equal("of z", group.Read("z"));
        group.Write("c", "new c");
        group.Write("z", "new z");
        group.AssertAlike();

        // Nothing is left of the attempt that came to nothing.
        foreach (RegionDescriptor region in group[leader].Store!.Regions())
        {
            Assert.DoesNotContain("merge", group.MergeRefusal(region.Id.Value));
        }

        count = group[leader].Store!.Regions().Count;
        return true;
    }

    /// <summary>
    /// Row G10: a store that missed the merge, and whose log was cut, has both peers; one snapshot takes the place of
    /// both.
    /// </summary>
    [Fact]
    public void G10_StoreThatMissedTheMergeAndItsLog_IsMadeAnewFromOneSnapshot()
    {
        using StoreGroup group = MissedMerge(out ulong behind);
        group[behind].Start();
        group.Pass(20_000);

        Assert.Single(group[behind].Store!.Regions());
        group.AssertAlike();
        group.Restart([behind]);
        Assert.Single(group[behind].Store!.Regions());
        group.AssertAlike();
    }

    /// <summary>Row G10: with both peers gone and the snapshot not yet live, a start finds its way.</summary>
    [Fact]
    public void G10_PowerGoesWhileThatSnapshotTakesThePlaceOfBoth_OneRegionIsThere()
    {
        const int Moments = 8;
        int between = 0;
        for (int turns = 0; turns < Moments; turns++)
        {
            using StoreGroup group = MissedMerge(out ulong behind);
            group[behind].Start();
            Assert.True(group.PassUntil(() => group[behind].Store!.Regions().Count < 2, ms: 20_000));
            for (int i = 0; i < turns; i++)
            {
                group.Turn();
            }

            between += group[behind].Store!.Regions().Count == 0 ? 1 : 0;
            group.Restart(behind);
            group.Pass(20_000);
            Assert.Single(group[behind].Store!.Regions());
            group.AssertAlike();
        }

        Assert.InRange(between, 2, Moments - 1);
    }

    [Fact]
    public void Merge_OfRegionsThatAreNoNeighbours_IsRefused()
    {
        using var group = new StoreGroup(3, regions: 3) { RoutesAsFounded = false };
        group.Pass(3_000);

        group.Merge(4, 2);
        group.Pass(500);

        Assert.Contains(
            group[group.LeaderOf(2)].Reports.SelectMany(report => report.Refusals),
            refusal => refusal.Reason == "regions 4 and 2 are not neighbours");
        Assert.Equal(3, group[1].Store!.Regions().Count);
    }

    /// <summary>
    /// A store that is down, has both regions, and has missed how they were merged, which no log holds any more.
    /// </summary>
    private static StoreGroup MissedMerge(out ulong behind)
    {
        StoreGroup group = RegionOrders.TwoRegions(
            options => options with { LogBytesTarget = 1, LogBytesKept = 1 });
        ulong missing = All.First(store => store != group.LeaderOf(Right) && store != group.LeaderOf(Left));
        ulong[] others = [.. All.Where(store => store != missing)];

        // It says that its peer of the source is prepared, and hears nothing more.
        group.Isolated = (from, _, envelope) => from == missing && envelope.Notices.Any(
            notice => notice.Kind == NoticeKind.SourceReady) ? missing : null;
        group.Merge(Right, Left);
        group.Pass(300);
        Assert.All(others, store => Assert.Single(group[store].Store!.Regions()));
        Assert.Equal(2, group[missing].Store!.Regions().Count);
        group[missing].Crash(new DeterministicRandom(2));
        group.Heal();
        group.Pass(2_000);
        for (int i = 0; i < 200; i++)
        {
            group.Write($"{(char)('a' + (i % 26))}", $"round {i}");
        }

        group.Pass(5_000);
        Assert.True(group[others[0]].Show(Left).LogFirst > 100, "the log was cut behind the dead store's back");
        behind = missing;
        return group;
    }
}
