using Google.Protobuf;
using Kv.Engine;
using Kv.Protocol.V1;
using Kv.Store.Flow;
using Kv.Store.Requests;
using Kv.Store.Sharing;
using Kv.Store.Tests.Loops;

namespace Kv.Store.Tests.Flow;

public sealed class FlowControlTests : IDisposable
{
    private const int Kibi = 1024;
    private const int BulkBytes = 16 * Kibi;

    /// <summary>With this the rate is 32 KiB per second at full pressure.</summary>
    private const long RateMax = 16 << 20;

    private readonly StoreGroup _group =
        new(3, configure: static options => options with { ThrottledBytesPerSecondMax = RateMax });

    private readonly ulong _leader;

    public FlowControlTests() => _leader = _group.AwaitLeader();

    private ulong Follower => 1 + (_leader % 3);

    public void Dispose() => _group.Dispose();

    [Theory]
    [InlineData(555, 512)]
    [InlineData(778, 128)]
    [InlineData(1_000, 32)]
    public void BulkWriter_GetsTheRateOfThePressure(int pressure, int kibibytesPerSecond)
    {
        Press(_leader, pressure);

        Writer bulk = Run(5_000, new Writer("bulk", BulkBytes, callers: 1))[0];

        Assert.InRange(bulk.WrittenBytes / 5.0 / Kibi, 0.85 * kibibytesPerSecond, 1.15 * kibibytesPerSecond);
        Assert.Equal(0, bulk.RejectedCount);
    }

    [Fact]
    public void WithoutPressure_NoWriteWaits()
    {
        Writer bulk = Run(500, new Writer("bulk", BulkBytes, callers: 4))[0];

        Assert.InRange(bulk.SlowestMs, 0, 20);
        Assert.Equal(default, Status(_leader).Flow);
    }

    [Theory]
    [InlineData("bulk")]
    [InlineData("another user")]
    public void SmallWrites_BesideABulkWriter_DoNotWait(string tenant)
    {
        Press(_leader, 778);
        var bulk = new Writer("bulk", BulkBytes, callers: 4);
        var small = new Writer(tenant == "bulk" ? bulk.Tenant : new Tenant(tenant, isUser: true), 100, callers: 1);

        Run(3_000, bulk, small);

        Assert.InRange(bulk.SlowestMs, 300, FlowControl.WaitMsMax);
        Assert.InRange(small.SlowestMs, 0, 20);
    }

    [Fact]
    public void ManySmallWrites_AreSlowedToo_AndLeaveABulkWriterItsShare()
    {
        Press(_leader, 778);
        var many = new Writer("many", Kibi, callers: 40);
        var bulk = new Writer("bulk", BulkBytes, callers: 1);

        Run(5_000, many, bulk);

        Assert.InRange(many.WrittenBytes / 5.0 / Kibi, 50, 140);
        Assert.InRange(bulk.WrittenBytes / 5.0 / Kibi, 40, 80);
    }

    [Fact]
    public void Renewal_OfAUserWhoseSmallWritesWait_DoesNotWait()
    {
        Press(_leader, 1_000);
        var many = new Writer("many", Kibi, callers: 16);
        Run(1_000, many);

        Sink renewal = Submit(
            many.Tenant,
            new Mutation { Kind = MutationKind.Touch, Key = Key, Expected = new() { Revision = 1 }, TtlMs = 1_000 });
        Sink put = Submit(many.Tenant, new Mutation { Key = Key });
        _group.Pass(20);

        Assert.NotNull(renewal.Response?.Write);
        Assert.Null(put.Response);
    }

    [Fact]
    public void WriteThatWaitsTooLong_IsRejectedWithoutEffect_AndNamesTheStore()
    {
        Press(_leader, 1_000);
        var tenant = new Tenant("bulk", isUser: true);
        Submit(tenant, new Mutation { Key = Key, Value = ByteString.CopyFrom(new byte[256 * Kibi]) });
        Sink late = Submit(tenant, new Mutation { Key = Key, Value = ByteString.CopyFrom(new byte[BulkBytes]) });

        _group.Pass(FlowControl.WaitMsMax + 110);

        RegionError error = late.Response!.Error;
        Assert.Equal((RegionError.KindOneofCase.ServerIsBusy, false), (error.KindCase, error.MaybeApplied));
        Assert.Contains($"kvctl explain store {_leader}", error.Message, StringComparison.Ordinal);
        Assert.Equal(256 * Kibi, _group.Get(_leader, "k").Value!.Length);
        Assert.Equal((1, 0), (Status(_leader).Flow.RejectedCount, Status(_leader).ProposalBytes));
    }

    [Fact]
    public void PressureEnds_WaitingWritesPassAtOnce()
    {
        Press(_leader, 1_000);
        var tenant = new Tenant("bulk", isUser: true);
        var put = new Mutation { Key = Key, Value = ByteString.CopyFrom(new byte[256 * Kibi]) };
        Sink[] writes = [.. Enumerable.Range(0, 5).Select(_ => Submit(tenant, put))];
        _group.Pass(50);
        Assert.Equal(1, writes.Count(static write => write.Response is not null));

        _group[_leader].EngineDisk.Backlog = EngineBacklog.None;
        _group.Pass(150);

        Assert.All(writes, static write => Assert.NotNull(write.Response?.Write));
    }

    [Fact]
    public void FollowerUnderFullPressure_SlowsWriters_ButOnlySoFar()
    {
        Press(Follower, 1_000);

        Writer bulk = Run(5_000, new Writer("bulk", BulkBytes, callers: 1))[0];

        double rate = WriteRate.BytesPerSecond(RateMax, WriteRate.FollowerPressureMax);
        Assert.InRange(bulk.WrittenBytes / 5.0, 0.85 * rate, 1.15 * rate);
    }

    [Fact]
    public void StalledFollower_SlowsNoWriter()
    {
        Press(Follower, 1_000);
        _group[Follower].Held.Add("apply");
        _group.Pass(1_500);

        Assert.InRange(Run(500, new Writer("bulk", BulkBytes, callers: 4))[0].SlowestMs, 0, 20);
    }

    private static ByteString Key => StoreGroup.KeyOf("k");

    private void Press(ulong store, int pressure)
    {
        _group[store].EngineDisk.Backlog = new EngineBacklog(pressure, BacklogCause.Level0);
        _group.Pass(1_100);
    }

    private StoreStatus Status(ulong store)
    {
        StoreStatus? status = null;
        _group[store].Store!.Describe(described => status = described);
        _group.Settle();
        return status!;
    }

    private Sink Submit(Tenant tenant, Mutation mutation)
    {
        LocalStore store = _group[_leader].Store!;
        var request = new Request { Write = new WriteCommand { Mutations = { mutation } } };
        var sink = new Sink { Memory = new RequestMemory(store.Shares, isPaid: true), SentAt = _group.Now };
        Assert.Null(sink.Memory.Begin(tenant, request));
        store.Door.Submit(request, sink);
        return sink;
    }

    /// <summary>Each caller sends its next write when it has the response to the last.</summary>
    private Writer[] Run(int ms, params Writer[] writers)
    {
        for (int passed = 0; passed < ms; passed += 10)
        {
            foreach (Writer writer in writers)
            {
                writer.Step(this);
            }

            _group.Pass(10);
        }

        return writers;
    }

    private sealed class Sink : IResponseSink
    {
        public RequestMemory? Memory { get; init; }

        public Kv.Base.Instant SentAt { get; init; }

        public Response? Response { get; private set; }

        public void OnResponse(Response response) => Response = response;
    }

    private sealed class Writer(Tenant tenant, int valueBytes, int callers)
    {
        private readonly Sink?[] _calls = new Sink?[callers];
        private readonly ByteString _value = ByteString.CopyFrom(new byte[valueBytes]);

        public Writer(string user, int valueBytes, int callers)
            : this(new Tenant(user, isUser: true), valueBytes, callers)
        {
        }

        public Tenant Tenant => tenant;

        public long WrittenBytes { get; private set; }

        public int RejectedCount { get; private set; }

        public long SlowestMs { get; private set; }

        public void Step(FlowControlTests test)
        {
            for (int i = 0; i < _calls.Length; i++)
            {
                if (_calls[i] is { } call)
                {
                    SlowestMs = Math.Max(SlowestMs, test._group.Now.MsSince(call.SentAt));
                    if (call.Response is null)
                    {
                        continue;
                    }

                    WrittenBytes += call.Response.Error is null ? valueBytes : 0;
                    RejectedCount += call.Response.Error is null ? 0 : 1;
                }

                _calls[i] = test.Submit(tenant, new Mutation { Key = Key, Value = _value });
            }
        }
    }
}
