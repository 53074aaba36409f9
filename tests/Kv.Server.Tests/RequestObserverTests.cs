using Kv.Base;
using Kv.Protocol.V1;
using Kv.Server.Metrics;
using Kv.Server.Requests;
using Kv.Store.Requests;
using Kv.Store.Timing;
using Microsoft.Extensions.Logging.Abstractions;

namespace Kv.Server.Tests;

public sealed class RequestObserverTests
{
    private const string Trace = "00-0123456789abcdef0123456789abcdef-0123456789abcdef-";

    private readonly Ends _ends = new();
    private readonly RequestMetrics _metrics = new();
    private readonly Request _put = new() { Write = new WriteCommand { Mutations = { new Mutation() } } };
    private readonly SlowLog _slow;
    private readonly RequestCaller _caller;

    public RequestObserverTests()
    {
        _slow = new SlowLog(100, _ends, NullLogger.Instance);
        Store.Access.Caller user = new(Observers.Anybody.Guard, "app", token: null, []);
        _caller = new RequestCaller(new RequestObserver(_ends, _metrics, _slow, () => 7), _ends, "app", user);
    }

    [Theory]
    [InlineData(1_010, 1_030, 1_060, "queue 10, log_sync 20, replication 30, apply 40")]
    [InlineData(990, 1_030, 1_030, "queue 0, log_sync 30, replication 0, apply 70")]
    [InlineData(1_010, 1_030, 0, "queue 10, log_sync 20, replication 70")]
    [InlineData(1_010, 0, 0, "queue 10, log_sync 90")]
    public void Write_EndsInTheStageThatItReached(int proposed, int synced, int committed, string stages)
    {
        _caller.Submit(_ends, _put);
        _ends.Open.Times!.Entry = new EntryTimes(Instant.FromMs(proposed))
        {
            Synced = Instant.FromMs(synced),
            Committed = Instant.FromMs(committed),
        };
        Assert.Equal(stages, RespondAfter100Ms());

        // The next request reuses the object.
        _caller.Submit(_ends, new Request { Get = new GetCommand() });
        _ends.Open.Times!.Admitted = Instant.FromMs(1_125);
        _ends.Open.Times!.Confirmed = Instant.Never;
        Assert.Equal("key_wait 25, read_index 75", RespondAfter100Ms());
    }

    [Theory]
    [InlineData("", "", "app")]
    [InlineData("importer", "importer", "app")]
    [InlineData("@10.0.0.9", "", "10.0.0.9")]
    public void SlowRequest_NamesTheCallerForWhomAStoreHasRoutedIt(string routedFor, string user, string address)
    {
        _caller.Submit(_ends, _put);
        _ends.Open.Memory!.RoutedFor = routedFor;

        RespondAfter100Ms();

        SlowRequest slow = _slow.Newest.Last(1).Single();
        Assert.Equal((user, address), (slow.User, slow.Caller));
    }

    [Theory]
    [InlineData(Trace + "01", true)]
    [InlineData(Trace + "00", false)]
    [InlineData(Trace + "zz", false)]
    [InlineData("nonsense", false)]
    public void OnlyASampledContext_IsTraced(string traceParent, bool isTraced)
    {
        var response = new Response();
        _put.Traceparent = traceParent;
        _caller.Submit(_ends, _put);

        _ends.Open.OnResponse(response);

        Assert.Equal(isTraced, response.Timing is { StoreId: 7 });
    }

    [Fact]
    public async Task Recording_Counts_AndAllocatesNothing()
    {
        var request = new Request { Step = new TransactionStep { Kind = StepKind.Decide } };
        var response = new Response { Error = new RegionError { KeyHeld = new KeyHeld() } };
        long Allocated()
        {
            long before = GC.GetAllocatedBytesForCurrentThread();
            _caller.Submit(_ends, request);
            _ends.Open.OnResponse(response);
            return GC.GetAllocatedBytesForCurrentThread() - before;
        }

        Assert.Equal(0, Enumerable.Range(0, 10).Min(_ => Allocated()));
        string text = await _metrics.RenderAsync();
        Assert.Contains("kv_request_duration_seconds_count{operation=\"commit\"} 10\n", text);
        Assert.Contains("kv_request_errors_total{kind=\"key_held\"} 10\n", text);
        Assert.Contains("kv_transaction_conflicts_total 10\n", text);
        Assert.Empty(_slow.Newest.Last(1));
    }

    [Theory]
    [InlineData(Protocol.RequestNames.ViewIsPending, 0)]
    [InlineData("too many pages of views wait", 1)]
    public async Task WaitForAView_IsNoError(string reason, int errors)
    {
        _caller.Submit(_ends, new Request { ViewPage = new() });
        _ends.Open.OnResponse(new Response { Error = new RegionError { ServerIsBusy = new() { Reason = reason } } });

        Assert.Contains($"kv_request_errors_total{{kind=\"server_is_busy\"}} {errors}\n", await _metrics.RenderAsync());
    }

    [Fact]
    public void SlowLog_KeepsAHundred()
    {
        for (ulong i = 1; i <= 150; i++)
        {
            _caller.Submit(_ends, new Request { RegionId = i });
            RespondAfter100Ms();
        }

        Assert.Equal(Enumerable.Range(51, 100), _slow.Newest.Last(1_000).Select(request => (int)request.RegionId));
    }

    private string RespondAfter100Ms()
    {
        _ends.Ms += 100;
        _ends.Open.OnResponse(new Response());
        return string.Join(", ", _slow.Newest.Last(1).Single().Timing.Stages
            .Select(stage => $"{stage.Name} {stage.Nanoseconds / 1_000_000}"));
    }

    /// <summary>The clock, the store and the client.</summary>
    private sealed class Ends : TimeProvider, IRequestDoor, IResponseSink
    {
        public long Ms { get; set; } = 1_000;

        public IResponseSink Open { get; private set; } = null!;

        public override long TimestampFrequency => 1_000;

        public override long GetTimestamp() => Ms;

        public void Submit(Request request, IResponseSink sink) => Open = sink;

        public void OnResponse(Response response) => Assert.NotNull(response);
    }
}
