using System.Diagnostics;
using System.Diagnostics.Metrics;
using Kv.Client.Testing;

namespace Kv.Client.Extensions.Tests;

public sealed class CommitTelemetryTests
{
    [Theory]
    [InlineData("a", "", "no_request")]
    [InlineData("ax", "", "reread")]
    [InlineData("a", "b", "one_region")]
    [InlineData("a", "x", "two_phase")]
    public async Task TraceAndMetric_NameThePath(string reads, string writes, string path)
    {
        CancellationToken token = TestContext.Current.CancellationToken;
        await using var fake = new KvFake();
        fake.Split("m");
        await fake.Client.PutAsync("a", "", token);
        await fake.Client.PutAsync("x", "", token);

        // Listeners also hear the clients of other tests.
        var named = new AsyncLocal<List<object?>?> { Value = [] };
        using var traces = new ActivityListener
        {
            ShouldListenTo = static source => source.Name == "Kv.Client.Details",
            Sample = (ref _) => named.Value is null ? ActivitySamplingResult.None : ActivitySamplingResult.AllData,
        };
        ActivitySource.AddActivityListener(traces);
        using var meters = new MeterListener();
        meters.InstrumentPublished = static (instrument, listener) =>
        {
            if (instrument.Name == "kv.client.commits")
            {
                listener.EnableMeasurementEvents(instrument);
            }
        };
        meters.SetMeasurementEventCallback<long>((_, _, tags, _) => named.Value?.Add(tags[0].Value));
        meters.Start();

        Activity? transaction = await fake.Client.TransactAsync(
            async tx =>
            {
                await Task.WhenAll(reads.Select(key => tx.GetAsync($"{key}").AsTask()));
                writes.ToList().ForEach(key => tx.Put($"{key}", ""));
                return Activity.Current;
            },
            token);

        Assert.Equal([path], named.Value);
        Assert.Equal(path, transaction?.GetTagItem("kv.commit.path"));
    }
}
