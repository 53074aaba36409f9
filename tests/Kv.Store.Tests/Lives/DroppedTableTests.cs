using Google.Protobuf;
using Kv.Engine;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Store.Tests.Loops;
using Kv.Store.Tests.Views;

namespace Kv.Store.Tests.Lives;

/// <summary>A table is dropped in the middle of a read of healthy keys, which is then repeated (Drop law).</summary>
public sealed class DroppedTableTests
{
    private static readonly ByteString Key = StoreGroup.KeyOf("a");

    /// <summary>The region has no other replica, so an error that calls it corrupt would be final.</summary>
    [Theory]
    [InlineData("scan", "engine.iterate.after")]
    [InlineData("multi-get", "engine.get.before")]
    [InlineData("watch", "engine.snapshot.iterate")]
    public void Read_TableIsDropped_GetsARetryableError(string kind, string place)
    {
        using var group = new StoreGroup(1);
        Put(group, group.AwaitLeader(), ttlMs: 0);
        ByteString end = StoreGroup.KeyOf("b");
        Request Read() => kind switch
        {
            "scan" => new Request { Scan = new() { StartKey = Key, EndKey = end } },
            "multi-get" => new Request { MultiGet = new() { Keys = { Key } } },
            _ => new Request { Changes = new() { EndKey = end, Steps = { new RevisionStep() } }, Version = 1 },
        };

        StoreGroup.Answer read = group.Ask(1, Read());
        Assert.True(ThreadPause.When(at => at == place, () => group.Pass(100), () => DropOtherKeys(group[1])));
        StoreGroup.Answer again = group.Ask(1, Read());
        group.Pass(100);

        Assert.Equal(new NotReady(), read.Error?.NotReady);
        Assert.Null(again.Response!.Error);
    }

    [Fact]
    public void PackedScan_MeetsCorruptionAfterSomeRows_LeavesNoneOfThemToTheNextScan()
    {
        using var group = new StoreGroup(1);
        group.AwaitLeader();
        Array.ForEach(["a", "b", "m", "y", "z"], key => group.Put(1, key, "v"));
        group.Pass(100);
        byte[] corrupt = KeySpace.ToInternal(StoreGroup.KeyOf("m").Span);
        group[1].EngineDisk.Damage(ColumnFamily.Data, corrupt, corrupt, isFound: false);
        Request From(string key) => new() { Scan = new() { StartKey = StoreGroup.KeyOf(key), PacksRows = true } };

        (StoreGroup.Answer failed, StoreGroup.Answer next) = (group.Ask(1, From("a")), group.Ask(1, From("y")));
        group.Pass(100);

        Assert.NotNull(failed.Error);
        Assert.Equal(
            [StoreGroup.KeyOf("y"), StoreGroup.KeyOf("z")],
            Protocol.Scans.ScanRows.Of(next.Response!.Scan).Select(static row => row.ToMessage().Key));
    }

    [Fact]
    public void View_TableIsDropped_IsLostOnThatStoreOnly()
    {
        using var group = new StoreGroup(3);
        ulong leader = group.AwaitLeader();
        Put(group, leader, ttlMs: 0);
        ViewStepResult opened = ViewTests.Open(group, leader);
        group.Pass(1_000);

        DropOtherKeys(group[1]);

        Assert.NotNull(ViewTests.Page(group, 1, opened).Error?.ViewLost);
        Assert.NotNull(ViewTests.Page(group, 2, opened).ViewPage);
    }

    [Fact]
    public void Sweeper_TableIsDropped_RemovesTheExpiredKeySoon()
    {
        using var group = new StoreGroup(1);
        Put(group, group.AwaitLeader(), ttlMs: 1_000);

        // Writes keep the region awake: a sleeping one postpones its removals.
        Assert.True(ThreadPause.When(
            static place => place == "engine.snapshot.iterate",
            () =>
            {
                for (int i = 0; i < 20; i++)
                {
                    group.Put(1, "b", "v");
                    group.Pass(250);
                }
            },
            () => DropOtherKeys(group[1])));

        Assert.Null(group[1].Engine.Get(ColumnFamily.Data, KeySpace.ToInternal(Key.Span)));
    }

    [Fact]
    public void PeerLoadsItsIntents_TableIsDropped_IsNotCorrupt()
    {
        using var group = new StoreGroup(1);
        DamageHealTests.Hold(group, group.AwaitLeader(), "a");
        Store.Regions.RegionHandle region = group[1].Store!.Table.Find(group.Regions[^1].Id)!;

        Assert.True(ThreadPause.When(
            static place => place == "engine.iterate.after",
            () => region.Applier!.Holds.Load(group[1].Engine),
            () => DropOtherKeys(group[1])));

        Assert.Equal(1, region.Applier!.Holds.Count);
    }

    private static void Put(StoreGroup group, ulong leader, uint ttlMs)
    {
        var mutation = new Mutation { Key = Key, Value = Key };
        if (ttlMs > 0)
        {
            (mutation.Kind, mutation.TtlMs) = (MutationKind.PutExpiring, ttlMs);
        }

        StoreGroup.Answer put = group.Ask(leader, new Request { Write = new() { Mutations = { mutation } } });
        group.Pass(100);
        Assert.Null(put.Response!.Error);
    }

    /// <summary>The table lies after every region, so no peer discards its data.</summary>
    private static void DropOtherKeys(StoreGroup.TestStore store)
    {
        store.EngineDisk.Damage(ColumnFamily.Data, [0xfe], [0xfe], isFound: true);
        store.Engine.DropTable(Assert.Single(store.Engine.DamagedTables));
    }
}
