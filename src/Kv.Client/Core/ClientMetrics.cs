// Owns the client's instruments. Without a listener each costs one check.
using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Globalization;

namespace Kv.Client.Core;

/// <summary>
/// Meter and activity source <c>Kv.Client</c>, shared by all clients of a process, after OpenTelemetry's conventions
/// for database clients: <c>db.client.operation.duration</c> in seconds, and one activity per operation.
/// <c>kv.client.duration</c> tells the same in milliseconds with the names it had before. Waits before another try:
/// <c>kv.client.waits</c>, by kind.
/// </summary>
internal static class ClientMetrics
{
    public const string Name = "Kv.Client";

    private const string SystemTag = "db.system.name";
    private const string SystemName = "kvstore";
    private const string OperationTag = "db.operation.name";
    private const string ErrorTag = "error.type";
    private const string AddressTag = "server.address";
    private const string PortTag = "server.port";
    private const string PathTag = "kv.commit.path";

    public static readonly ActivitySource Activities = new(Name);

    private static readonly Meter Meter = new(Name);

    private static readonly Histogram<double> OperationDuration = Meter.CreateHistogram(
        "db.client.operation.duration",
        "s",
        "Duration of database client operations.",
        tags: null,
        new InstrumentAdvice<double>
        {
            HistogramBucketBoundaries = [0.001, 0.005, 0.01, 0.05, 0.1, 0.5, 1, 5, 10],
        });

    private static readonly Histogram<double> Duration =
        Meter.CreateHistogram<double>("kv.client.duration", "ms",
            "Duration of operations, from submission to completion.");

    private static readonly Counter<long> Waits =
        Meter.CreateCounter<long>("kv.client.waits", "{wait}", "Back-off waits before retries.");

    private static readonly UpDownCounter<long> Degraded = Meter.CreateUpDownCounter<long>(
        "kv.client.degraded", "{task}", "Background tasks that are failing now, by kind.");

    private static readonly Counter<long> Commits =
        Meter.CreateCounter<long>("kv.client.commits", "{transaction}", "Committed transactions, by path.");

    private static readonly Counter<long> SiteChanges =
        Meter.CreateCounter<long>("kv.client.site.changes", "{change}", "Moves to the site of a new primary.");

    public static void OnSiteChanged() => SiteChanges.Add(1);

    public static void OnCommitted(CommitPath path, Activity? transaction)
    {
        Commits.Add(1, new KeyValuePair<string, object?>("path", NameOf(path)));
        transaction?.SetTag(PathTag, NameOf(path));
    }

    public static string NameOf(CommitPath path) => path switch
    {
        CommitPath.NoRequest => "no_request",
        CommitPath.Reread => "reread",
        CommitPath.OneRegion => "one_region",
        CommitPath.Parallel => "parallel",
        _ => "two_phase",
    };

    public static void AddDegraded(string kind, int count) =>
        Degraded.Add(count, new KeyValuePair<string, object?>("kind", kind));

    public static void OnFinished(ClientOperation operation, double ms, Exception? error)
    {
        if (operation is WatchOperation)
        {
            // Its duration is no latency.
            return;
        }

        if (Duration.Enabled)
        {
            Duration.Record(
                ms,
                new KeyValuePair<string, object?>("operation", operation.Kind),
                new KeyValuePair<string, object?>("outcome", OutcomeOf(error)));
        }

        if (OperationDuration.Enabled)
        {
            var tags = new TagList { { SystemTag, SystemName }, { OperationTag, operation.Name } };
            if (error is not null)
            {
                tags.Add(ErrorTag, error.GetType().FullName);
            }

            if (Split(operation.AnsweredBy) is { } store)
            {
                tags.Add(AddressTag, store.Host);
                tags.Add(PortTag, store.Port);
            }

            OperationDuration.Record(ms / 1e3, tags);
        }
    }

    public static void OnWait(BackoffKind kind)
    {
        if (Waits.Enabled)
        {
            Waits.Add(1, new KeyValuePair<string, object?>("kind", kind.ToString()));
        }
    }

    /// <summary>Begins the activity of an operation; null when nobody listens.</summary>
    public static Activity? Start(ClientOperation operation)
    {
        // What samplers decide by has to be there from the beginning.
        var tags = new ActivityTagsCollection { { SystemTag, SystemName }, { OperationTag, operation.Name } };
        if (operation.BatchSize > 1)
        {
            tags.Add("db.operation.batch.size", operation.BatchSize);
        }

        return Activities.StartActivity(operation.Name, ActivityKind.Client, default(ActivityContext), tags);
    }

    /// <summary>The message of an error may name a key.</summary>
    public static void OnError(Activity? activity, Exception error, bool showsKeys)
    {
        activity?.SetStatus(
            ActivityStatusCode.Error, showsKeys && error is not KvValueException ? error.Message : null);
        activity?.SetTag(ErrorTag, error.GetType().FullName);
    }

    public static void OnEnd(Activity? activity, ClientOperation operation)
    {
        if (operation is CommitOperation { Path: { } path })
        {
            activity?.SetTag(PathTag, NameOf(path));
        }

        if (activity is not null && Split(operation.AnsweredBy) is { } store)
        {
            activity.SetTag(AddressTag, store.Host);
            activity.SetTag(PortTag, store.Port);
        }
    }

    private static (string Host, int Port)? Split(string? address)
    {
        int colon = address?.LastIndexOf(':') ?? -1;
        return colon > 0 && int.TryParse(
            address.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out int port)
            ? (address![..colon].Trim('[', ']'), port)
            : null;
    }

    private static string OutcomeOf(Exception? error) => error switch
    {
        null => "ok",
        OperationCanceledException => "cancelled",
        KvUndeterminedException => "undetermined",
        KvBatchException or KvMultiGetException => "partly",
        KvInvalidRequestException => "invalid",
        KvTimeoutException => "timeout",
        KvUnavailableException => "unavailable",
        _ => "failed",
    };
}
