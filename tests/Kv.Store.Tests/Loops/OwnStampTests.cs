using Google.Protobuf;
using Kv.Protocol.V1;

namespace Kv.Store.Tests.Loops;

/// <summary>The floor passes a stamp that the store chose, and that its caller knows nothing of.</summary>
public sealed class OwnStampTests : IDisposable
{
    private readonly StoreGroup _group = new(1, configure: static options => options with { OutcomeBytesMax = 1 });
    private readonly ulong _store;

    public OwnStampTests() => _store = _group.AwaitLeader();

    public void Dispose() => _group.Dispose();

    [Fact]
    public void GetOfADueKey_TheFloorPassesItsRemoval_FindsItAbsent()
    {
        _group[_store].Held.Add("expiry");
        Write(new() { Kind = MutationKind.PutExpiring, Key = StoreGroup.KeyOf("a"), TtlMs = 300 });
        _group.Pass(600);

        Response response = AskBehindARisingFloor(() => _group.Get(_store, "a"));

        Assert.True(response.Get is { Found: false }, $"{response}");
    }

    [Fact]
    public void WriteWithoutAnIdentity_TheFloorPassesIt_IsToldToRetry()
    {
        var put = new Mutation { Key = StoreGroup.KeyOf("a") };

        Response response = AskBehindARisingFloor(() => Write(put));

        Assert.True(response.Error is { ServerIsBusy: not null, MaybeApplied: false }, $"{response}");
        StoreGroup.Answer retry = Write(put);
        _group.Pass(20);
        Assert.NotEqual(0ul, retry.Revision);
    }

    [Fact]
    public void WriteWithAnIdentity_TheFloorPassesIt_GetsStampTooOld()
    {
        var put = new Mutation { Key = StoreGroup.KeyOf("a") };

        Response response = AskBehindARisingFloor(() => Write(put, Identity(sequence: 2, aheadMs: 0)));

        Assert.NotNull(response.Error.StampTooOld);
    }

    private Response AskBehindARisingFloor(Func<StoreGroup.Answer> ask)
    {
        _group[_store].Held.Add("apply");
        Write(new() { Key = StoreGroup.KeyOf("b") }, Identity(sequence: 1, aheadMs: 10_000));
        _group.Pass(20);
        StoreGroup.Answer answer = ask();
        _group.Pass(20);
        Assert.True(answer.IsOpen);
        _group[_store].Held.Remove("apply");
        _group.Pass(100);
        return answer.Response!;
    }

    private WriteIdentity Identity(ulong sequence, int aheadMs) => new()
    {
        Session = ByteString.CopyFrom(new byte[16]),
        Sequence = sequence,
        Stamp = (ulong)_group.Now.PlusMs(aheadMs).Nanoseconds / 1_000,
    };

    private StoreGroup.Answer Write(Mutation mutation, WriteIdentity? identity = null) =>
        _group.Ask(_store, new Request { Write = new() { Identity = identity, Mutations = { mutation } } });
}
