using System.Collections.Frozen;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Server.Requests;
using Prometheus;

namespace Kv.Server.Metrics;

/// <summary>
/// Latencies and errors of requests. Every series exists from the start, so recording takes no lock and allocates
/// nothing.
/// </summary>
internal sealed class RequestMetrics
{
    private readonly CollectorRegistry _registry = new();
    private readonly Histogram.Child[] _requests;
    private readonly Histogram.Child[] _stages;
    private readonly FrozenDictionary<string, Counter.Child> _errors;
    private readonly Counter _conflicts;

    /// <summary>Requests by the first bound that they meet, since a histogram does not show its buckets.</summary>
    private readonly ulong[] _buckets = new ulong[MetricsCollector.Bounds.Length];

    public RequestMetrics()
    {
        MetricFactory metrics = Prometheus.Metrics.WithCustomRegistry(_registry);
        _requests = Histograms<RequestKind>(
            metrics, "kv_request_duration_seconds", "Time from a request's arrival to its response.", "operation");
        _stages = Histograms<Stage>(
            metrics, "kv_request_stage_duration_seconds", "Time that requests spent in each stage.", "stage");
        Counter errors = metrics.CreateCounter("kv_request_errors_total", "Requests that got an error.", "kind");
        _errors = Enum.GetValues<RegionError.KindOneofCase>().Select(RequestNames.Of)
            .Concat(["disk_full", "data_damaged", "denied", "read_only", "user_limit"])
            .ToFrozenDictionary(static kind => kind, kind => errors.WithLabels(kind), StringComparer.Ordinal);
        _conflicts = metrics.CreateCounter(
            "kv_transaction_conflicts_total", "Prepares and commits that met a changed or held key, or an abort.");
        Gateway = new GatewayMetrics(metrics);
        Slow = metrics.CreateCounter("kv_requests_slow_total", "Requests that took longer than logging.slowMs.");
    }

    public GatewayMetrics Gateway { get; }

    public Counter Slow { get; }

    public Task<string> RenderAsync() => MetricsCollector.RenderAsync(_registry);

    /// <summary>The counts of requests and errors since the start.</summary>
    public StoreSample Sample(long unixMs)
    {
        StoreSample sample = SampleCounts.NewSample(unixMs);
        ulong sum = 0;
        for (int i = 0; i < _buckets.Length; i++)
        {
            sum += Volatile.Read(ref _buckets[i]);
            sample.Buckets[i] = sum;
        }

        foreach (RequestKind kind in Enum.GetValues<RequestKind>())
        {
            sample.AddRequests(RequestNames.Of(kind), (ulong)_requests[(int)kind].Count);
        }

        foreach ((string kind, Counter.Child errors) in _errors)
        {
            sample.AddErrors(kind, (ulong)errors.Value);
        }

        return sample;
    }

    public void Record(RequestKind kind, Response response, long nanoseconds, ReadOnlySpan<StageTime> stages)
    {
        CountInBucket(nanoseconds / 1e9);
        _requests[(int)kind].Observe(nanoseconds / 1e9, Exemplar.None);
        foreach (StageTime stage in stages)
        {
            _stages[(int)stage.Stage].Observe(stage.Nanoseconds / 1e9, Exemplar.None);
        }

        if (response.Error is { } error && error.ServerIsBusy?.Reason != RequestNames.ViewIsPending)
        {
            _errors[RequestNames.Of(error)].Inc(Exemplar.None);
        }

        if (kind is RequestKind.Prepare or RequestKind.Commit && (response.Error?.KeyHeld is not null
            || response.Write?.Outcome is WriteOutcome.ConditionFailed or WriteOutcome.TransactionAborted))
        {
            _conflicts.Inc(Exemplar.None);
        }
    }

    private void CountInBucket(double seconds)
    {
        for (int i = 0; i < _buckets.Length; i++)
        {
            if (seconds <= MetricsCollector.Bounds[i])
            {
                Interlocked.Increment(ref _buckets[i]);
                return;
            }
        }
    }

    private static Histogram.Child[] Histograms<T>(MetricFactory metrics, string name, string help, string label)
        where T : struct, Enum
    {
        Histogram all = metrics.CreateHistogram(
            name, help, [label], new HistogramConfiguration { Buckets = MetricsCollector.Bounds });
        return [.. Enum.GetValues<T>().Select(value => all.WithLabels(RequestNames.Of(value)))];
    }
}
