using System.Diagnostics;
using System.Diagnostics.Metrics;

namespace Kv.Client.Queues;

/// <summary>The meter and the activity source of workers, after OpenTelemetry's conventions for messaging.</summary>
internal static class QueueMetrics
{
    private const string Name = "Kv.Client.Queues";

    private static readonly ActivitySource Activities = new(Name);
    private static readonly Meter Meter = new(Name);
    private static readonly KeyValuePair<string, object?> SystemTag = new("messaging.system", "kvstore");
    private static readonly InstrumentAdvice<double> Seconds =
        new() { HistogramBucketBoundaries = [0.005, 0.01, 0.05, 0.1, 0.5, 1, 5, 10, 60, 600, 3_600] };

    private static readonly Histogram<double> Duration =
        Meter.CreateHistogram("messaging.process.duration", "s", "Duration of handlers.", tags: null, Seconds);

    private static readonly Histogram<double> Wait = Meter.CreateHistogram(
        "kv.queue.wait", "s", "Time from when a job was ready to its start.", tags: null, Seconds);

    private static readonly Counter<long> Attempts =
        Meter.CreateCounter<long>("kv.queue.attempts", "{attempt}", "Attempts at jobs, by outcome.");

    public static void OnStarted(KvQueue queue, JobKey job)
    {
        TimeSpan age = QueueKeys.AgeOf(job.Id!, job.DueMs, queue.Clock.GetUtcNow().ToUnixTimeMilliseconds());
        Wait.Record(age.TotalSeconds, SystemTag, TagOf(queue));
    }

    public static void OnHandled(KvQueue queue, TimeSpan duration) =>
        Duration.Record(duration.TotalSeconds, SystemTag, TagOf(queue));

    public static void OnEnded(KvQueue queue, JobOutcome outcome) =>
        Attempts.Add(1, SystemTag, TagOf(queue), new("outcome", NameOf(outcome)));

    /// <summary>The activity continues the producer's trace.</summary>
    public static Activity? StartActivity(KvQueue queue, string id, JobRecord record)
    {
        if (!Activities.HasListeners())
        {
            return null;
        }

        _ = ActivityContext.TryParse(record.Traceparent, traceState: null, isRemote: true, out ActivityContext parent);
        return Activities.StartActivity(
            $"process {queue.Name}", ActivityKind.Consumer, parent,
            [SystemTag, TagOf(queue), new("messaging.message.id", id), new("kv.queue.attempt", record.Attempts)]);
    }

    public static string NameOf(JobOutcome outcome) => outcome switch
    {
        JobOutcome.Missed => "missed",
        JobOutcome.Completed => "completed",
        JobOutcome.Retried => "retried",
        JobOutcome.Dead => "dead",
        JobOutcome.Released => "released",
        JobOutcome.Postponed => "postponed",
        _ => "lost",
    };

    private static KeyValuePair<string, object?> TagOf(KvQueue queue) => new("messaging.destination.name", queue.Name);
}
