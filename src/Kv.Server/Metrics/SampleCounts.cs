using Kv.Protocol.V1;

namespace Kv.Server.Metrics;

/// <summary>Which field of a sample a request or an error counts in, by its label in the metrics.</summary>
internal static class SampleCounts
{
    public static StoreSample NewSample(long unixMs) =>
        new() { UnixMs = unixMs, Buckets = { new ulong[MetricsCollector.Bounds.Length] } };

    public static void AddRequests(this StoreSample sample, string operation, ulong count)
    {
        if (operation is "put" or "delete" or "write" or "prepare" or "commit" or "resolve")
        {
            sample.Writes += count;
        }
        else
        {
            sample.Reads += count;
        }
    }

    public static void AddErrors(this StoreSample sample, string kind, ulong count)
    {
        if (kind is "not_leader" or "not_placement_leader" or "epoch_not_match" or "region_not_found"
            or "key_not_in_region")
        {
            sample.Rerouted += count;
        }
        else
        {
            sample.Failed += count;
        }
    }
}
