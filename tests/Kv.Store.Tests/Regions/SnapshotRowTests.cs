using Kv.Base;
using Kv.Engine;
using Kv.Protocol;
using Kv.Protocol.Placement.V1;
using Kv.Store.Meta;
using Kv.Store.Snapshots;
using Kv.Store.Tests.Loops;

namespace Kv.Store.Tests.Regions;

/// <summary>
/// Bugs that others had where a snapshot is on its way and its region goes on, each as it happened there
/// (tests/known-bugs.md).
/// </summary>
public sealed class SnapshotRowTests
{
    private const ulong Region = 2;

    private static readonly ulong[] All = [1, 2, 3];

    /// <summary>Row E7: a part of the snapshot is here when its peer is destroyed; the rest comes later.</summary>
    [Fact]
    public void E7_PeerIsRemovedWhileItsSnapshotComesIn_NothingOfItComesBack()
    {
        using StoreGroup group = OneStoreBehind(out ulong behind);
        StoreGroup.TestStore store = group[behind];
        store.Start();
        Assert.True(group.PassUntil(() => store.Files.ListFiles("/snapshots").Count > 0, 20_000));
        store.Held.Add("snapshot");
        group.Pass(500);
        Assert.Single(store.Store!.Regions());
        Assert.Equal(1, NumbersOf(group, behind).Receiving);

        group.ChangePeer(Region, PeerStepKind.Remove, StoreGroup.PeerOf(Region, behind).Value, behind);
        Assert.True(group.PassUntil(() => IsDestroyed(store), 10_000), "the peer is destroyed");
        Assert.Equal(1, NumbersOf(group, behind).Receiving);

        store.Held.Clear();
        AssertStaysGone(group, behind);
        Assert.Equal(0, NumbersOf(group, behind).InstalledCount);
        group.Restart(behind);
        AssertStaysGone(group, behind);
        AssertGivenUp(group);
    }

    /// <summary>
    /// Row E7: the peer has made room for its snapshot when it is removed, so that nobody is there to be told. What the
    /// install makes of it, or a start after the power went, hears of it later and goes.
    /// </summary>
    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void E7_PeerIsRemovedWhileItsSnapshotIsInstalled_WhatComesOfItGoes(bool isMarked, bool powerGoes)
    {
        using StoreGroup group = OneStoreBehind(out ulong behind);
        StoreGroup.TestStore store = group[behind];
        store.Start();
        Assert.Single(store.Store!.Regions());
        Assert.True(group.PassUntil(() => store.Store!.Regions().Count == 0 && IsMarked(store) == isMarked, 20_000));
        store.Held.Add("snapshot");

        // Longer than the leader goes on telling a removed peer.
        group.ChangePeer(Region, PeerStepKind.Remove, StoreGroup.PeerOf(Region, behind).Value, behind);
        group.Pass(10_000);
        Assert.Equal(2, group[group.LeaderOf(Region)].Show(Region).Status.Region.Peers.Count);
        Assert.Equal((1, isMarked), (NumbersOf(group, behind).Receiving, IsMarked(store)));
        Assert.Empty(store.Store!.Regions());

        if (powerGoes)
        {
            store.Crash(new DeterministicRandom(1));
            store.Start();
        }

        store.Held.Clear();
        Assert.True(group.PassUntil(() => store.Store!.Regions().Count == 1, 10_000), "the peer is there again");
        Assert.True(group.PassUntil(() => IsDestroyed(store), 60_000), "and goes");
        AssertStaysGone(group, behind);
        group.Restart(behind);
        AssertStaysGone(group, behind);
        AssertGivenUp(group);
    }

    /// <summary>
    /// Row E10: what follows a snapshot stays in the log until its peer is made, however long that takes and though
    /// nobody else needs it: the peer goes on from there, and needs no second snapshot.
    /// </summary>
    [Fact]
    public void E10_LogGrowsWhileASnapshotIsOnItsWay_IsCutUpToThatAndNoFurtherUntilItHasArrived()
    {
        using StoreGroup group = OneStoreBehind(out ulong behind);
        ulong leader = group.LeaderOf(Region);
        ulong follower = All.Single(store => store != leader && store != behind);
        ulong snapshot = 0;
        group.Isolated = (_, _, envelope) =>
        {
            snapshot = envelope.SnapshotChunks.Select(chunk => chunk.Manifest?.Index ?? 0).FirstOrDefault();
            return snapshot > 0 ? behind : null;
        };
        group[behind].Start();
        Assert.True(group.PassUntil(() => snapshot > 0, 20_000));

        WriteMuch(group);
        Assert.Equal(1, NumbersOf(group, leader).Sending);
        Assert.Equal(snapshot + 1, group[leader].Show(Region).LogFirst);
        Assert.InRange(group[follower].Show(Region).LogFirst, snapshot + 50, ulong.MaxValue);

        group.Heal();
        group.Pass(15_000);
        Assert.Equal(1, NumbersOf(group, leader).SentCount);
        Assert.InRange(group[leader].Show(Region).LogFirst, snapshot + 50, ulong.MaxValue);
        Assert.Equal((1, 0), (NumbersOf(group, behind).InstalledCount, NumbersOf(group, leader).FailedCount));
        group.AssertAlike();
    }

    /// <summary>
    /// One region on three stores, one of which is down and was left behind by the log. Snapshots come in many parts.
    /// </summary>
    private static StoreGroup OneStoreBehind(out ulong behind)
    {
        var group = new StoreGroup(3, regions: 1, static options => options with
        {
            LogBytesTarget = 1,
            LogBytesKept = 1,
            SnapshotChunkBytes = 100,
        })
        {
            RoutesAsFounded = false,
        };
        group.Pass(3_000);
        ulong leader = group.LeaderOf(Region);
        behind = All.First(store => store != leader);
        ulong last = group[behind].Show(Region).LogLast;
        group[behind].Crash(new DeterministicRandom(1));
        group.Pass(2_000);
        WriteMuch(group);
        Assert.InRange(group[leader].Show(Region).LogFirst, last + 2, ulong.MaxValue);
        return group;
    }

    private static void WriteMuch(StoreGroup group)
    {
        for (int i = 0; i < 100; i++)
        {
            group.Write($"{(char)('a' + (i % 20))}", $"round {i}");
        }

        group.Pass(5_000);
    }

    internal static SnapshotNumbers NumbersOf(StoreGroup group, ulong store)
    {
        SnapshotNumbers? numbers = null;
        group[store].Store!.Describe(status => numbers = status.Snapshots);
        group.Settle();
        return numbers!;
    }

    private static bool IsMarked(StoreGroup.TestStore store)
    {
        using IEngineIterator installs = store.Engine.Iterate(
            ColumnFamily.Meta, MetaKeys.InstallsStart, MetaKeys.InstallsEnd);
        installs.SeekToFirst();
        return installs.Valid;
    }

    private static bool IsDestroyed(StoreGroup.TestStore store) =>
        PeerRecord.Decode(store.Engine.Get(ColumnFamily.Meta, MetaKeys.Region(new RegionId(Region)))).Life
            == PeerLife.Tombstone;

    /// <summary>The sender, too, keeps nothing of a snapshot that nobody will take.</summary>
    private static void AssertGivenUp(StoreGroup group)
    {
        group.Pass(StoreOptions.Default.SnapshotGiveUpMs);
        Assert.All(All, id => Assert.Empty(group[id].Files.ListFiles("/snapshots")));
        Assert.All(All, id => Assert.Equal((0, 0), (NumbersOf(group, id).Sending, NumbersOf(group, id).Waiting)));
    }

    /// <summary>Nothing of the region is on the store, nor comes there for a while; elsewhere it goes on.</summary>
    private static void AssertStaysGone(StoreGroup group, ulong gone)
    {
        StoreGroup.TestStore store = group[gone];
        Assert.False(group.PassUntil(() => store.Store!.Regions().Count > 0, 20_000), "a peer has come back");
        Assert.Null(store.Engine.Get(ColumnFamily.Data, KeySpace.ToInternal("a"u8)));
        Assert.Null(store.Log!.Find(Region));
        Assert.True(IsDestroyed(store) && !IsMarked(store));
        Assert.Empty(store.Files.ListFiles("/snapshots"));
        group.Write("a", "goes on");
    }
}
