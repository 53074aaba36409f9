using Kv.Protocol;
using Kv.Server.Routing;
using Prometheus;

namespace Kv.Server.Metrics;

/// <summary>Calls that this store routes. The leader also counts each as a request of its own.</summary>
internal sealed class GatewayMetrics(MetricFactory metrics)
{
    private readonly Histogram _durations = metrics.CreateHistogram(
        "kv_gateway_duration_seconds",
        "Time of calls to kv.v1.Gateway and the HTTP API, retries included.",
        ["protocol", "operation"],
        new HistogramConfiguration { Buckets = MetricsCollector.Bounds });

    private readonly Counter _errors = metrics.CreateCounter(
        "kv_gateway_errors_total", "Calls to kv.v1.Gateway and the HTTP API that failed.", "protocol", "kind");

    public void OnEnd(string protocol, string operation, TimeSpan time) =>
        _durations.WithLabels((ReadOnlySpan<string>)[protocol, operation]).Observe(time.TotalSeconds, Exemplar.None);

    public void OnFailure(string protocol, Failure kind) =>
        _errors.WithLabels(protocol, RequestNames.Of(kind)).Inc(Exemplar.None);
}
