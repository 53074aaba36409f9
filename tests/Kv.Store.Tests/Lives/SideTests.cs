using Google.Protobuf;
using Kv.Base;
using Kv.Engine;
using Kv.Protocol;
using Kv.Protocol.Placement.V1;
using Kv.Protocol.V1;
using Kv.Store.Lives;
using Kv.Store.Meta;
using Kv.Store.Tests.Loops;
using Kv.Store.Tests.Regions;

namespace Kv.Store.Tests.Lives;

/// <summary>Stores 1 and 2 are each recovered without the two others (Side law).</summary>
public sealed class SideTests : IDisposable
{
    private static readonly ulong[] All = [1, 2, 3];
    private static readonly ulong[] Recovered = [1, 2];

    private readonly StoreGroup _group = new(stores: 3);

    public SideTests()
    {
        _group.Write("a", "before");
        Array.ForEach(All, _group.Isolate);
        _group.Pass(5_000);
        Array.ForEach(Recovered, Recover);
    }

    public void Dispose() => _group.Dispose();

    [Fact]
    public void OpposedStore_RejectsChanges_ButServesChecksAndTheOutcomesOfRetries()
    {
        Request put = WriteOf(new Mutation { Key = StoreGroup.KeyOf("b") });
        put.Write.Identity = new WriteIdentity
        {
            Session = StoreGroup.KeyOf("sixteen bytes..."),
            Sequence = 1,
            Stamp = Put(1).RegionTime,
        };
        ulong revision = Ask(1, put.Clone()).Write.Revision;

        Meet();

        Assert.Equal(revision, Ask(1, put.Clone()).Write?.Revision);
        put.Write.Identity.Sequence = 2;
        Assert.Contains(Sides.ChooseCommand, Ask(1, put).Error?.Message);
        var delete = new Mutation { Kind = MutationKind.Delete, Key = StoreGroup.KeyOf("a") };
        Assert.True(Ask(1, WriteOf(delete)).Error?.InvalidRequest?.ReadOnly);
        var check = new Mutation { Kind = MutationKind.Check, Key = put.Write.Mutations[0].Key };
        check.Expected = new Expectation { Revision = revision };
        Assert.Equal(WriteOutcome.Applied, Ask(1, WriteOf(check)).Write?.Outcome);
    }

    [Fact]
    public void OutdatedSide_ForCallersOfAnySite_ServesReadsButNoWatch()
    {
        var get = new Request { Get = new() { Key = StoreGroup.KeyOf("a") }, AnySite = true };
        var poll = new Request { Changes = new() { Steps = { new RevisionStep() } }, AnySite = true };
        Meet();
        Assert.Null(Ask(2, poll.Clone()).Error?.InvalidRequest);

        _group[1].Store!.Sides.Choose(Assert.Null);
        _group.Settle();
        Meet();

        Assert.Null(Ask(2, get).Error);
        Assert.Contains("which an administrator has chosen", Ask(2, poll).Error?.Message);
    }

    [Fact]
    public void Sides_RecoveredByRelease080_StopOnceTheirUpgradeIsFinished()
    {
        foreach (ulong store in Recovered)
        {
            using IEngineBatch batch = _group[store].Engine.NewBatch();
            batch.Delete(ColumnFamily.Meta, MetaKeys.Side);
            ProtocolInForce.Add(batch, ProtocolVersion.OpposingRecoveries - 1);
            _group[store].Engine.Write(batch, sync: true);
            _group.Restart(store);
        }

        _group.Pass(5_000);
        Meet();
        Assert.All(Recovered, store => Assert.Null(_group[store].Store!.Sides.Own.Side));
        Assert.All(Recovered, store => Assert.Null(Put(store).Error));

        Array.ForEach(Recovered, store => _group[store].Store!.Protocol.Hear(ProtocolVersion.OpposingRecoveries));
        _group.Pass(2_000);
        Meet();

        Assert.All(Recovered, store => Assert.True(Put(store).Error?.InvalidRequest?.ReadOnly));
    }

    [Fact]
    public void LostStore_IsFoundByTheSearch_AndStopsOnlyItself()
    {
        _group[1].Store!.Sides.Meet(_group[3].Store!.Sides.Own, static _ => { });
        _group[3].Store!.Sides.Meet(_group[1].Store!.Sides.Own, static _ => { });
        _group.Settle();

        Assert.IsType<StoreLostException>(_group[3].Failure);
        Assert.Null(Put(1).Error);
    }

    [Fact]
    public void Search_OfAnotherCluster_ChangesNothing()
    {
        SideNews stranger = _group[2].Store!.Sides.Own;
        stranger.ClusterId++;
        string? refusal = null;

        _group[1].Store!.Sides.Meet(stranger, static _ => { });
        _group[1].Store!.Sides.Choose(why => refusal = why);

        Assert.Null(Put(1).Error);
        Assert.Contains("nothing to choose", refusal);
    }

    /// <summary>The bytes of the row in meta, as the first release with it writes them.</summary>
    [Fact]
    public void Record_OfRelease090_IsRead()
    {
        byte[] row = Convert.FromHexString("010A070A01011202020312120A070A0102120201031203623A3118012002");
        var opponent = new Opponent
        {
            Recoveries = { new SideRecovery { KeptStores = { 2 }, LostStores = { 1, 3 } } },
            ClientAddress = "b:1",
            ChoiceCount = 1,
            ChosenBefore = 2,
        };
        var side = new Side
        {
            Recoveries = { new SideRecovery { KeptStores = { 1 }, LostStores = { 2, 3 } } },
            Opponents = { opponent },
        };

        Assert.Equal(side, OwnSide.Decode(row));
        Assert.Equal(row, OwnSide.Encode(side));
        Assert.Throws<MalformedDataException>(() => OwnSide.Decode([2, .. row[1..]]));
    }

    private static Request WriteOf(Mutation mutation) =>
        new() { Id = 1, Write = new WriteCommand { Mutations = { mutation } } };

    private void Recover(ulong store)
    {
        var request = new UnsafeRecoverRequest
        {
            RegionId = 2,
            StartKey = ByteString.CopyFrom(KeySpace.UserStart),
            EndKey = ByteString.CopyFrom(KeySpace.UserEnd),
            LostStores = { All.Where(other => other != store) },
        };
        string? refusal = "no response";
        _group[store].Store!.Recover(request, why => refusal = why);
        _group.Pass(1_000);
        Assert.Null(refusal);
    }

    private void Meet()
    {
        _group[2].Store!.Sides.Meet(
            _group[1].Store!.Sides.Own, response => _group[1].Store!.Sides.Meet(response, static _ => { }));
        _group.Settle();
    }

    private Response Put(ulong store) => Ask(store, WriteOf(new Mutation { Key = StoreGroup.KeyOf("c") }));

    private Response Ask(ulong store, Request request)
    {
        StoreGroup.Answer answer = _group.Submit(store, request);
        Assert.True(_group.PassUntil(() => !answer.IsOpen, 5_000));
        return answer.Response!;
    }
}
