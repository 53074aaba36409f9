using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Server.Metrics;

namespace Kv.Server.Tests;

public sealed class StoreHistoryTests
{
    [Fact]
    public void Sample_SumsTheRequestMetrics()
    {
        var requests = new RequestMetrics();
        requests.Record(RequestKind.Get, new Response(), nanoseconds: 1, []);
        requests.Record(RequestKind.Get, new Response { Error = new() { NotLeader = new() } }, 3_000_000, []);
        requests.Record(RequestKind.Put, new Response { Error = new() { LogFull = new() } }, long.MaxValue, []);

        StoreSample sample = requests.Sample(unixMs: 0);

        Assert.Equal((2UL, 1UL, 1UL, 1UL), (sample.Reads, sample.Writes, sample.Rerouted, sample.Failed));
        Assert.Equal(MetricsCollector.Bounds.Select(bound => bound < 0.003 ? 1UL : 2), sample.Buckets);
    }
}
