// Owns the samples of the last hour, which the dashboard shows when it opens. They are kept in memory. Thread-safe.
using System.Globalization;
using System.Text.RegularExpressions;
using Kv.Protocol.V1;
using Kv.Server.Logging;

namespace Kv.Server.Metrics;

internal sealed partial class StoreHistory(RequestMetrics requests, Func<long> freeBytes, TimeProvider clock)
{
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);

    private const int SamplesMax = 360;

    private readonly Recent<StoreSample> _samples = new(SamplesMax);

    /// <summary>Oldest first.</summary>
    public IEnumerable<StoreSample> Samples => _samples.Last(SamplesMax);

    /// <summary>Sums request metrics in Prometheus' text format, which a store of 0.3.0 sends too.</summary>
    public static StoreSample Parse(string metrics, long unixMs)
    {
        var sample = new StoreSample { UnixMs = unixMs, Buckets = { new ulong[MetricsCollector.Bounds.Length] } };
        foreach (Match line in Series().Matches(metrics))
        {
            ulong count = (ulong)double.Parse(line.Groups["count"].ValueSpan, CultureInfo.InvariantCulture);
            switch (line.Groups["name"].Value, line.Groups["label"].Value)
            {
                case ("duration_seconds_count", "put" or "delete" or "write" or "prepare" or "commit" or "resolve"):
                    sample.Writes += count;
                    break;
                case ("duration_seconds_count", _):
                    sample.Reads += count;
                    break;
                case ("errors_total", "not_leader" or "not_placement_leader" or "epoch_not_match"
                    or "region_not_found" or "key_not_in_region"):
                    sample.Rerouted += count;
                    break;
                case ("errors_total", _):
                    sample.Failed += count;
                    break;
                case ("duration_seconds_bucket", _) when BucketOf(line.Groups["bound"].Value) is >= 0 and int bucket:
                    sample.Buckets[bucket] += count;
                    break;
                default:
                    break;
            }
        }

        return sample;
    }

    /// <summary>Samples until the timer is disposed.</summary>
    public async Task RunAsync(PeriodicTimer timer)
    {
        while (await timer.WaitForNextTickAsync())
        {
            _samples.Add(SampleOf(await requests.RenderAsync()));
        }
    }

    /// <summary>The sample of now, given the request metrics of now.</summary>
    public StoreSample SampleOf(string metrics)
    {
        StoreSample sample = Parse(metrics, clock.GetUtcNow().ToUnixTimeMilliseconds());
        sample.CpuSeconds = Environment.CpuUsage.TotalTime.TotalSeconds;
        sample.MemoryBytes = (ulong)Environment.WorkingSet;
        try
        {
            sample.FreeBytes = (ulong)freeBytes();
        }
        catch (Engine.Files.StorageException)
        {
            // Diagnostics have to work on a failing disk too.
        }

        return sample;
    }

    private static int BucketOf(string bound) =>
        Array.IndexOf(MetricsCollector.Bounds, double.Parse(bound, CultureInfo.InvariantCulture));

    [GeneratedRegex("""
        (?m)^kv_request_(?<name>(duration|errors)_\w+)\{\w+="(?<label>\w+)"(,le="(?<bound>\d[^"]*)")?\} (?<count>\S+)$
        """)]
    private static partial Regex Series();
}
