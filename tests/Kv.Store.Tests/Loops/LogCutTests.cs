using Kv.Base;
using Kv.Engine.Log;
using Kv.Store.Tests.Regions;

namespace Kv.Store.Tests.Loops;

/// <summary>How far the raft log of a region is cut once nobody needs it (Cut and Purge laws).</summary>
public sealed class LogCutTests
{
    /// <summary>However few its entries are: each would keep an old segment of the shared log.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(300)]
    [InlineData(600)]
    [InlineData(900)]
    public void RegionFallsAsleepAfterAFewWrites_KeepsNoEntry(int msBefore)
    {
        using var group = new StoreGroup(3);
        group.Pass(3_000 + msBefore);
        for (int i = 0; i < 20; i++)
        {
            group.Write("key", $"{i}");
        }

        group.Pass(10_000);
        Assert.All([1UL, 2UL, 3UL], store =>
        {
            (ulong first, ulong last) = (group[store].Show().LogFirst, group[store].Show().LogLast);
            Assert.True(last > 20 && first == last + 1, $"store {store} keeps {first} to {last}");
        });
    }

    /// <summary>It has forgotten what the leader told it before.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(500)]
    [InlineData(1_000)]
    [InlineData(1_500)]
    public void FollowerThatStartsAnewAfterAFewWrites_KeepsNoEntry(int msBefore)
    {
        using var group = new StoreGroup(3);
        ulong leader = group.AwaitLeader();
        ulong follower = (leader % 3) + 1;
        group.Pass(3_000);
        for (int i = 0; i < 20; i++)
        {
            group.Write("key", $"{i}");
        }

        group.Pass(msBefore);
        group[follower].Crash(new DeterministicRandom(1));
        group[follower].Start();
        group.Pass(10_000);

        (ulong first, ulong last) = (group[follower].Show().LogFirst, group[follower].Show().LogLast);
        Assert.True(last > 20 && first == last + 1, $"store {follower} keeps {first} to {last}");
    }

    /// <summary>
    /// It fell asleep while a store was away and keeps its log for that one. All that others write lies behind it.
    /// </summary>
    [Fact]
    public void SleepingRegionWithAStoreAway_GivesItsLogUp_WhenThereIsNoRoomForIt()
    {
        const int Sleeping = 2;
        using var group = new StoreGroup(
            3,
            regions: 2,
            static options => options with { LogBytesTarget = 512 * 1024, LogBytesKept = 1024 * 1024 },
            log: new SharedLogOptions { SegmentBytes = 256 * 1024 });
        group[3].Crash(new DeterministicRandom(1));
        group.Pass(3_000);
        for (int i = 0; i < 20; i++)
        {
            group.Write("a", $"{i}");
        }

        group.Pass(10_000);
        Assert.All([1UL, 2UL], store => Assert.InRange(
            group[store].Show(Sleeping).LogFirst, 1UL, group[store].Show(Sleeping).LogLast - 19));

        for (int i = 0; i < 40; i++)
        {
            group.Write("b", new string('b', 64 * 1024));
            group.Pass(100);
        }

        group.Pass(10_000);
        Assert.All([1UL, 2UL], store =>
        {
            Assert.Equal(group[store].Show(Sleeping).LogLast + 1, group[store].Show(Sleeping).LogFirst);
            Assert.InRange(group[store].Log!.SizeBytes, 0, 1024 * 1024);
        });
    }

    [Theory]
    [InlineData(4, true)]
    [InlineData(100, false)]
    public void StoreThatWasAway_GetsASnapshot_OnlyIfThatIsMuchSmallerThanTheLog(int keys, bool getsSnapshot)
    {
        const int Writes = 200;
        const int ValueBytes = 64 * 1024;
        using var group = new StoreGroup(3);
        group.Pass(3_000);
        group[3].Crash(new DeterministicRandom(1));
        group.Pass(3_000);
        for (int i = 0; i < Writes; i++)
        {
            group.Write($"key{i % keys}", new string('k', ValueBytes));
            group.Pass(20);
        }

        group.Pass(3_000);
        ulong leader = group[1].Show().Status.LeaderStoreId;
        double missed = (double)BytesLeft(leader) / (Writes * ValueBytes);
        group[3].Start();
        group.Pass(10_000);

        Assert.Equal(0UL, BytesLeft(leader));
        Assert.InRange(missed, getsSnapshot ? 0.01 : 0.99, getsSnapshot ? 0.5 : 1.01);
        Assert.Equal(getsSnapshot, SnapshotRowTests.NumbersOf(group, leader).SentCount > 0);

        ulong BytesLeft(ulong from) => group[from].Show().Peers.Single(static one => one.Peer.StoreId == 3).BytesLeft;
    }

    /// <summary>
    /// Who wants a large log gets no more of it than is kept for others: above that, nobody would be waited for.
    /// </summary>
    [Fact]
    public void PurgeTargetAboveWhatIsKeptForOthers_StoreThatWasAwayStillNeedsNoSnapshot()
    {
        using var group = new StoreGroup(
            3,
            configure: static options => options with { LogBytesTarget = 64 * 1024 * 1024, LogBytesKept = 1024 * 1024 },
            log: new SharedLogOptions { SegmentBytes = 64 * 1024 });
        group.Pass(3_000);
        WriteMany(60);
        group.Pass(3_000);
        Assert.All([1UL, 2UL, 3UL], store => Assert.InRange(group[store].Log!.SizeBytes, 0, 1024 * 1024));

        group[3].Crash(new DeterministicRandom(1));
        group.Pass(3_000);
        WriteMany(2);
        group.Pass(5_000);
        Assert.All([1UL, 2UL], store => Assert.True(group[store].Show().LogFirst <= group[store].Show().LogLast));

        void WriteMany(int count)
        {
            for (int i = 0; i < count; i++)
            {
                group.Write("key", new string('k', 64 * 1024));
                group.Pass(100);
            }
        }
    }
}
