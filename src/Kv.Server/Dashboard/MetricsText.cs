using System.Globalization;
using System.Text.RegularExpressions;
using Kv.Protocol.V1;
using Kv.Server.Metrics;

namespace Kv.Server.Dashboard;

/// <summary>Makes a sample of a store of 0.3.0, which sends only its metrics in Prometheus' text format.</summary>
internal static partial class MetricsText
{
    public static StoreSample Parse(string metrics, long unixMs)
    {
        StoreSample sample = SampleCounts.NewSample(unixMs);
        foreach (Match line in Series().Matches(metrics))
        {
            ulong count = (ulong)double.Parse(line.Groups["count"].ValueSpan, CultureInfo.InvariantCulture);
            switch (line.Groups["name"].Value)
            {
                case "duration_seconds_count":
                    sample.AddRequests(line.Groups["label"].Value, count);
                    break;
                case "errors_total":
                    sample.AddErrors(line.Groups["label"].Value, count);
                    break;
                case "duration_seconds_bucket" when BucketOf(line.Groups["bound"].Value) is >= 0 and int bucket:
                    sample.Buckets[bucket] += count;
                    break;
                default:
                    break;
            }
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
