using Google.Protobuf;
using Kv.Client.Core;
using Kv.Protocol.V1;

namespace Kv.Client.Tests;

/// <summary>Puts arrive on a schedule at a store that serves one request every 4 ms, in their order.</summary>
public sealed class OverloadTests
{
    private const int ServiceMs = 4;
    private const int Capacity = 1_000 / ServiceMs;
    private const int TimeoutMs = 2_000;

    private readonly Rig _rig = new(new KvClientOptions
    {
        Seeds = [Messages.Address(1)],
        OperationTimeout = TimeSpan.FromMilliseconds(TimeoutMs),
    });

    private readonly Queue<Request> _atStore = new();

    [Theory]
    [InlineData(2)]
    [InlineData(5)]
    public void Overload_FailsOnlyTheExcess_AndDefinitely(int times)
    {
        Offer(times * Capacity, ms: 2 * TimeoutMs);

        List<WriteOperation> puts = Offer(times * Capacity, ms: 6_000);
        Offer(times * Capacity, ms: TimeoutMs);

        Assert.InRange(puts.Count(static put => put.Error is null) / 6.0, 0.9 * Capacity, 1.1 * Capacity);
        Assert.InRange(puts.Count(static put => put.Error is KvUndeterminedException), 0, puts.Count / 100);
        Assert.Contains(puts, static put => put.Error is KvTimeoutException && put.Error.Message.Contains("kvctl top"));
    }

    [Fact]
    public void LoadBelowTheCapacity_FailsNoCall()
    {
        List<WriteOperation> puts = Offer(Capacity * 9 / 10, ms: 6_000);
        Offer(0, ms: 100);

        Assert.All(puts, static put => Assert.True(put is { IsCompleted: true, Error: null }));
    }

    [Fact]
    public void Burst_ThatFitsIntoItsTimeout_Completes()
    {
        int count = TimeoutMs / ServiceMs * 95 / 100;

        WriteOperation[] puts = [.. Enumerable.Range(0, count).Select(_ => _rig.Put("a"))];
        Offer(0, ms: TimeoutMs);

        Assert.All(puts, static put => Assert.True(put is { IsCompleted: true, Error: null }));
    }

    [Fact]
    public void AfterAnOverload_NewCallsAreQuick_WithinOneTimeout()
    {
        Offer(5 * Capacity, ms: 6_000);
        Offer(Capacity / 2, ms: TimeoutMs);

        WriteOperation put = _rig.Put("a");
        Offer(0, ms: 5 * ServiceMs);

        Assert.True(put is { IsCompleted: true, Error: null });
    }

    [Fact]
    public void LockRenewal_OvertakesTheCallsThatWait()
    {
        Offer(5 * Capacity, ms: 6_000);

        _rig.Submit(WriteOperation.Of(new Mutation
        {
            Kind = MutationKind.Touch,
            Key = ByteString.CopyFromUtf8("b"),
            Expected = new Expectation { Revision = 1 },
            TtlMs = 1_000,
        }));

        Assert.Equal(MutationKind.Touch, _rig.Expect(1).Write.Mutations[0].Kind);
    }

    private List<WriteOperation> Offer(int perSecond, int ms)
    {
        List<WriteOperation> puts = [];
        for (int passed = 1; passed <= ms; passed++)
        {
            while (puts.Count < passed * perSecond / 1_000)
            {
                puts.Add(_rig.Put("a"));
            }

            _rig.AdvanceMs(1);
            if (_rig.Clock.Ms % ServiceMs == 0 && _atStore.TryDequeue(out Request? request))
            {
                _rig.ReplyWrite(1, request);
            }

            while (_rig.WaitingCount > 0)
            {
                _atStore.Enqueue(_rig.Expect(1));
            }
        }

        return puts;
    }
}
