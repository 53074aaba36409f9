using Google.Protobuf;
using Kv.Protocol.V1;
using Kv.Store.Flow;
using Kv.Store.Sharing;
using Kv.Store.Tests.Loops;

namespace Kv.Store.Tests.Flow;

/// <summary>Which writes a leader proposes, while others are in flight.</summary>
public sealed class SharedStoreTests : IDisposable
{
    private const int BulkBytes = 100 * 1024;
    private const int BulkCount = 20;

    private readonly StoreGroup _group = new(3);
    private readonly Tenant _bulk = new("bulk", isUser: true);
    private readonly Tenant _shop = new("shop", isUser: true);
    private readonly ulong _leader;

    public SharedStoreTests() => _leader = _group.AwaitLeader();

    public void Dispose() => _group.Dispose();

    [Theory]
    [InlineData(false, BulkCount)]
    [InlineData(true, 2)]
    public void BulkWriter_FillsTheQueueBeforeApply_OnlyWhileItIsAlone(bool isShared, ulong proposed)
    {
        Put(isShared ? _shop : _bulk, 10);
        _group.Pass(50);
        _group[_leader].Held.Add("apply");
        ulong before = LastIndex();

        StoreGroup.Answer[] writes = WriteBulk();
        _group.Pass(50);

        Assert.Equal(proposed, LastIndex() - before);
        _group[_leader].Held.Clear();
        _group.Pass(200);
        Assert.All(writes, static write => Assert.NotNull(write.Response?.Write));
        Assert.Equal(writes.Select(static one => one.Revision).Order(), writes.Select(static one => one.Revision));
    }

    [Fact]
    public void BulkWrites_BehindAWindowThatStandsStill_AreProposedAfterABound()
    {
        Put(_shop, 10);
        _group.Pass(50);
        _group[_leader].Held.Add("apply");
        ulong before = LastIndex();

        WriteBulk();
        _group.Pass(FlowControl.WaitMsMax + 50);

        Assert.InRange(LastIndex() - before, (ulong)BulkCount, ulong.MaxValue);
    }

    [Theory]
    [InlineData(300, true)]
    [InlineData(500, false)]
    public void Write_WithLessTimeThanACommitTakes_IsRejectedWithoutEffect(uint timeoutMs, bool isRejected)
    {
        HoldLogs();
        Put(_shop, 1);
        _group.Pass(400);
        ReleaseLogs();
        HoldLogs();
        Put(_shop, 2);
        _group.Pass(10);

        StoreGroup.Answer write = Put(_shop, 3, timeoutMs);
        _group.Pass(100);
        ReleaseLogs();

        Assert.Equal(isRejected, write.Error is { ServerIsBusy: not null, MaybeApplied: false });
        Assert.Equal(isRejected ? 2 : 3, _group.Get(_leader, "k").Value!.Length);
    }

    private void HoldLogs() => Array.ForEach([1UL, 2UL, 3UL], store => _group[store].Held.Add("log"));

    private void ReleaseLogs()
    {
        Array.ForEach([1UL, 2UL, 3UL], store => _group[store].Held.Clear());
        _group.Pass(20);
    }

    private ulong LastIndex() => _group[_leader].Show().LogLast;

    private StoreGroup.Answer[] WriteBulk() => [.. Enumerable.Range(0, BulkCount).Select(_ => Put(_bulk, BulkBytes))];

    private StoreGroup.Answer Put(Tenant tenant, int bytes, uint timeoutMs = 0)
    {
        LocalStore store = _group[_leader].Store!;
        var put = new Mutation { Key = StoreGroup.KeyOf("k"), Value = ByteString.CopyFrom(new byte[bytes]) };
        var request = new Request { Write = new WriteCommand { Mutations = { put } }, TimeoutMs = timeoutMs };
        var answer = new StoreGroup.Answer { Memory = new RequestMemory(store.Shares, isPaid: true) };
        Assert.Null(answer.Memory.Begin(tenant, request));
        store.Door.Submit(request, answer);
        return answer;
    }
}
