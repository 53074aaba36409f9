using System.Diagnostics.Metrics;
using Kv.Server.Metrics;

namespace Kv.Server.Tests;

public class MetricsTests
{
    [Fact]
    public async Task Text_HasOneTypePerFamily_AndSortedEscapedLabels()
    {
        using var collector = new MetricsCollector();
        Counter<double> counter =
            collector.Create(new MeterOptions("Kv.Test")).CreateCounter<double>("kv.b", "By", "b");
        counter.Add(5, new("z", 1), new("a.b", "x\"\\\n"));
        counter.Add(7.5, new KeyValuePair<string, object?>("a.b", "a"));

        Assert.Equal(
            """
            # HELP kv_b_bytes_total b
            # TYPE kv_b_bytes_total counter
            kv_b_bytes_total{a_b="a"} 7.5
            kv_b_bytes_total{a_b="x\"\\\n",z="1"} 5
            """.Split('\n'),
            (await collector.RenderAsync()).Split('\n').Where(one => one.Contains("kv_b"))
                .Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task Gauge_ThatIsNoLongerReported_IsNoLongerExported()
    {
        using var collector = new MetricsCollector();
        Measurement<long>[] values = [new(1)];
        collector.Create(new MeterOptions("Kv.Test")).CreateObservableGauge("test.silent", () => values);
        Assert.Contains("test_silent 1", await collector.RenderAsync(), StringComparison.Ordinal);

        values = [];

        Assert.DoesNotContain("test_silent", await collector.RenderAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Collector_KeepsCountersGaugesAndHistograms_OfOurMetersOnly()
    {
        string name = "Kv.Test" + Guid.NewGuid().ToString("N");
        using var collector = new MetricsCollector();
        using var meter = new Meter(name);
        using var foreign = new Meter("Other" + name);
        Counter<long> counter = meter.CreateCounter<long>("test.counted");
        UpDownCounter<int> level = meter.CreateUpDownCounter<int>("test.level");
        Gauge<double> gauge = meter.CreateGauge<double>("test.gauge");
        Histogram<double> histogram = meter.CreateHistogram<double>("test.time", "s");
        meter.CreateObservableCounter("test.observed", static () => 42L);
        foreign.CreateCounter<long>("test.foreign").Add(1);
        counter.Add(2, new KeyValuePair<string, object?>("kind", "a"));
        counter.Add(3, new KeyValuePair<string, object?>("kind", "a"));
        level.Add(5);
        level.Add(-2);
        gauge.Record(9);
        gauge.Record(4);
        histogram.Record(0.0001);
        histogram.Record(0.3);
        histogram.Record(99);
        string text = await collector.RenderAsync();
        text = await collector.RenderAsync();
        foreach (string line in new[]
        {
            "test_counted_total{kind=\"a\"} 5", "test_level 3", "test_gauge 4", "test_observed_total 42",
            "test_time_seconds_bucket{le=\"0.0001\"} 1", "test_time_seconds_bucket{le=\"0.5\"} 2",
            "test_time_seconds_bucket{le=\"+Inf\"} 3", "test_time_seconds_count 3", "test_time_seconds_sum 99.3001",
        })
        {
            Assert.Contains(line + "\n", text, StringComparison.Ordinal);
        }

        Assert.DoesNotContain("test_foreign", text, StringComparison.Ordinal);
    }
}
