using Kv.Base;
using Kv.Engine;
using Kv.Engine.Memory;
using Kv.Protocol;
using Kv.Protocol.Placement.V1;
using Kv.Protocol.Raft.V1;
using Kv.Protocol.V1;
using Kv.Store.Lives;
using Kv.Store.Meta;
using Kv.Store.Tests.Loops;
using Kv.Testing.Files;

namespace Kv.Store.Tests.Lives;

/// <summary>
/// A store finds out that its folder is not what it was: an older copy as a whole, or engine or log alone (Tick and
/// Life laws). Three stores, of which two are up at a time, so that a write can be lost by one of them forgetting it.
/// </summary>
public sealed class FolderTruthTests
{
    [Fact]
    public void ImageFromWithinALife_ComesBack_EndsByNameAndNothingIsLost()
    {
        using StoreGroup group = Begin();
        (SimEngineDisk, MemoryFileSystem) image = group[3].TakeImage();
        Write(group, "k", "acknowledged");
        group.Pass(500);
        group[3].Kill();
        group[3].PutBack(image);

        // Store 1 has the write too, or remembers that store 3 had come further.
        group[2].Kill();
        group[3].Start();
        group.Pass(3_000);
        Assert.IsType<StoreLostException>(group[3].Failure);
        Assert.Contains("older copy", group[3].Failure!.Message, StringComparison.Ordinal);

        group[3].Kill();
        Assert.Contains(
            "older copy", Assert.Throws<StoreLostException>(group[3].Start).Message, StringComparison.Ordinal);
        group[3].Kill();
        group[2].Start();
        Assert.Equal("acknowledged", Read(group, "k"));
    }

    [Fact]
    public void CopyFromAnEarlierLife_IsStartedAgainAndAgain_IsStillFoundOut()
    {
        using StoreGroup group = Begin();
        (SimEngineDisk, MemoryFileSystem) image = group[3].TakeImage();
        for (int i = 0; i < 2; i++)
        {
            group[3].Kill();
            group[3].Start();
            group.Pass(2_000);
        }

        // What others remember of it outlives their own restart, and the copy's restarts do not pass it.
        group[1].Kill();
        Write(group, "k", "acknowledged", without: 1);
        group[3].Kill();
        group[3].PutBack(image);
        group[2].Kill();
        for (int i = 0; i < 4; i++)
        {
            group[3].Start();
            group[3].Kill();
        }

        group[1].Start();
        group[3].Start();
        group.Pass(3_000);
        Assert.IsType<StoreLostException>(group[3].Failure);
        group[3].Kill();
        group[2].Start();
        Assert.Equal("acknowledged", Read(group, "k"));
    }

    [Theory]
    [InlineData(true, "the engine is older")]
    [InlineData(false, "the raft log ends at frame")]
    public void EngineOrLogAloneIsOlder_NobodyThereVotes_UntilReplaced(bool engine, string reason)
    {
        using StoreGroup group = Begin();
        (SimEngineDisk, MemoryFileSystem) image = group[3].TakeImage();
        group[1].Kill();
        Write(group, "k", "acknowledged", without: 1);
        group.Pass(2_500);
        group[3].Kill();
        group[2].Kill();
        group[3].PutBack(image, engine, log: !engine);

        group[1].Start();
        group[3].Start();
        group.Pass(5_000);
        Assert.Null(group[3].Failure);
        Assert.False(group[1].IsLeader, "the write would be lost");
        Assert.All(group.Regions, region => Assert.StartsWith(
            reason, Stopped(group[3])[region.Id.Value], StringComparison.Ordinal));

        // The next start does not forget it, though engine and log go together again by now.
        group[3].Kill();
        group[3].Start();
        group.Pass(5_000);
        Assert.False(group[1].IsLeader);
        Assert.All(group.Regions, region => Assert.StartsWith(
            reason, Stopped(group[3])[region.Id.Value], StringComparison.Ordinal));

        group[2].Start();
        Assert.Equal("acknowledged", Read(group, "k"));
    }

    [Fact]
    public void DataOfNoPeer_StaysWhenEngineIsOlder()
    {
        using StoreGroup group = Begin();
        (SimEngineDisk, MemoryFileSystem) image = group[3].TakeImage();
        group.Pass(2_500);
        Write(group, "k", "1");
        group.Pass(2_500);
        group[3].Kill();
        group[3].PutBack(image, log: false);
        using (MemoryEngine engine = MemoryEngine.Open(group[3].EngineDisk))
        using (IEngineBatch batch = engine.NewBatch())
        {
            // As if the region record were what got lost.
            batch.Delete(ColumnFamily.Meta, MetaKeys.Region(group.Regions[0].Id));
            batch.Put(ColumnFamily.Data, [2, (byte)'z'], new byte[11]);
            engine.Write(batch, sync: true);
        }

        group[3].Start();
        group.Pass(100);
        Assert.Null(group[3].Failure);
        Assert.NotNull(group[3].Engine.Get(ColumnFamily.Data, [2, (byte)'z']));
    }

    /// <summary>
    /// What got lost told of the region's peer; what is left tells of nothing, or of an earlier peer that had gone.
    /// </summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void PeerIsForgotten_ItIsNotMadeAnewUnderItsId_AndPlacementHearsOfIt(bool isEarlierOneKnown)
    {
        using StoreGroup group = Begin();
        group[1].Kill();
        Write(group, "k", "acknowledged", without: 1);
        group.Pass(2_500);
        group[3].Kill();
        group[2].Kill();
        Forget(group, isEarlierOneKnown);
        group[1].Start();
        group[3].Start();
        group.Pass(5_000);
        Assert.False(group[1].IsLeader, "the write would be lost");

        // Nor after placement has said which ids are new, and after another start.
        Order(group, new PlacementOrders { PlacementTerm = 5, FirstNewPeer = 1_000 });
        group[3].Kill();
        group[3].Start();
        group.Pass(5_000);
        Assert.False(group[1].IsLeader, "the write would be lost");

        group[2].Start();
        Assert.Equal("acknowledged", Read(group, "k"));
        Order(group, new PlacementOrders { PlacementTerm = 5 });
        group.Pass(3_000);
        StoreReport told = group[2].Reports.Last(static report => report.StoreId == 3);
        Assert.False(told.ForgotPeers);
        Assert.Equal(StoreGroup.PeerOf(2, 3).Value, Assert.Single(told.StoppedPeers).PeerId);
    }

    /// <summary>In the name of store 2, as if it ran placement.</summary>
    private static void Order(StoreGroup group, PlacementOrders orders)
    {
        group[3].Store!.OnEnvelope(new StoreId(2), new Incarnation(group[2].Incarnation), new StoreEnvelope
        {
            Life = group[2].Life,
            Orders = orders,
        });
        group.Pass(500);
    }

    private static void Forget(StoreGroup group, bool isEarlierOneKnown)
    {
        using MemoryEngine engine = MemoryEngine.Open(group[3].EngineDisk);
        RegionDescriptor region = group.Regions[0];
        using IEngineBatch batch = engine.NewBatch();
        batch.Delete(ColumnFamily.Meta, MetaKeys.Region(region.Id));
        if (isEarlierOneKnown)
        {
            var earlier = new PeerDescriptor(new PeerId(4), new StoreId(3), PeerRole.Voter);
            var record = new PeerRecord(
                new RegionDescriptor(region.Id, region.Start, region.End, region.Epoch, [earlier]),
                PeerLife.Tombstone, StoreMeta.BirthIndex, StoreMeta.BirthTerm);
            batch.Put(ColumnFamily.Meta, MetaKeys.Region(region.Id), record.Encode());
        }

        engine.Write(batch, sync: true);
        MetaRescue.NoteLoss(engine, "a part is lost");
    }

    private static StoreGroup Begin()
    {
        var group = new StoreGroup(3);
        Write(group, "first", "0");
        group.Pass(2_500);
        return group;
    }

    private static Dictionary<ulong, string> Stopped(StoreGroup.TestStore store)
    {
        StoreStatus? status = null;
        store.Store!.Describe(told => status = told);
        store.TurnWoken(Instant.Zero);
        return status!.Stopped.ToDictionary(static one => one.Item1, static one => one.Item2);
    }

    private static void Write(StoreGroup group, string key, string value, ulong without = 0)
    {
        for (int tries = 0; tries < 50; tries++)
        {
            for (ulong store = 1; store <= 3; store++)
            {
                if (store != without && group[store].Store is not null
                    && group.Put(store, key, value) is var put && PassWhileOpen(group, put) && put.Error is null)
                {
                    return;
                }
            }

            group.Pass(100);
        }

        Assert.Fail("nobody took the write");
    }

    private static bool PassWhileOpen(StoreGroup group, StoreGroup.Answer answer)
    {
        for (int i = 0; i < 100 && answer.IsOpen; i++)
        {
            group.Pass(10);
        }

        return !answer.IsOpen;
    }

    private static string? Read(StoreGroup group, string key)
    {
        ulong leader = group.AwaitLeader();
        StoreGroup.Answer read = group.Get(leader, key);
        Assert.True(PassWhileOpen(group, read));
        return read.Value;
    }
}
