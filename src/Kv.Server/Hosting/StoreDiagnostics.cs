using Grpc.Core;
using Kv.Os;
using Kv.Protocol.V1;
using Kv.Server.Http;
using Kv.Server.Logging;
using Kv.Server.Metrics;
using Kv.Server.Options;
using Kv.Server.Ports;
using Kv.Server.Requests;

namespace Kv.Server.Hosting;

/// <summary>What a store reports about itself, by HTTP and by gRPC. Nothing in it is user data.</summary>
internal sealed class StoreDiagnostics(
    ServerOptions options, StatusPage status, ServerMetrics metrics, MetricsCollector collector, ShareUsage usage,
    StoreLoggers loggers, RequestMetrics requests, StoreHistory history)
{
    private const int BriefCount = 50;
    private const string SlowSource = "slow";

    public RequestMetrics Requests => requests;

    public SlowLog Slow { get; } =
        new(options.SlowRequestMs, BootTimeProvider.Instance, loggers.CreateLogger(SlowSource));

    public Task<string> StatusAsync() => status.RenderAsync();

    public async Task<string> MetricsAsync()
    {
        await metrics.RefreshAsync();
        return await collector.RenderAsync() + await Requests.RenderAsync() + await usage.RenderAsync();
    }

    public async Task<DiagnoseResponse> DiagnoseAsync(bool isBrief, bool hasHistory)
    {
        int count = isBrief ? BriefCount : int.MaxValue;

        // Slow requests have a list of their own, and would push all other events out of the few.
        IEnumerable<LogEvent> events =
            loggers.LastEvents(int.MaxValue).Where(one => !isBrief || one.Source != SlowSource);
        var response = new DiagnoseResponse
        {
            Metrics = await (isBrief ? Requests.RenderAsync() : MetricsAsync()),
            Events = { events.TakeLast(count) },
            SlowRequests = { Slow.Newest.Last(count) },
            Usage = { usage.Describe() },
            Callers = usage.Rates(),
            Samples = { hasHistory ? history.Samples : [] },
        };
        response.Samples.Add(history.SampleNow());
        if (!isBrief)
        {
            response.Status = await StatusAsync();
            response.Settings.Add(new SortedDictionary<string, string>(
                options.Given.SetItem("logging.level", LogLine.Name(loggers.Level)), StringComparer.Ordinal));
        }

        return response;
    }

    /// <summary>Returns the previous level.</summary>
    public string SetLogLevel(string level)
    {
        string before = LogLine.Name(loggers.Level);
        try
        {
            loggers.Level = SettingTable.Level(level);
            return before;
        }
        catch (FormatException e)
        {
            throw Refusal.Of(StatusCode.InvalidArgument, $"the log level cannot be '{level}': allowed is {e.Message}");
        }
    }
}
