using System.Collections.Concurrent;
using System.CommandLine;
using System.Diagnostics;
using Kv.Client.Core;
using Kv.Ctl.Output;

namespace Kv.Ctl.Commands;

/// <summary>Runs a data command as one sampled trace, and prints that instead of the result.</summary>
internal static class TraceCommand
{
    /// <summary>A scan of many pages shows its first spans.</summary>
    private const int SpansMax = 1_000;

    public static Command Build(CommandRunner runner)
    {
        var trace = new Command("trace", "Executes a request, and shows where it spent its time.")
        {
            PutCommand.Build(runner), GetCommand.Build(runner), ScanCommand.Build(runner), TxnCommand.Build(runner),
        };
        foreach (Command traced in trace.Subcommands)
        {
            traced.Description = $"Executes '{traced.Name}', and prints where it spent its time instead of its result.";
        }

        return trace;
    }

    public static async Task<int> RunAsync(
        CommandContext context,
        Func<CommandContext, CancellationToken, Task<int>> action,
        CancellationToken cancellationToken)
    {
        using Activity root = new Activity("kvctl").Start();
        var spans = new ConcurrentQueue<Activity>();
        using var listener = new ActivityListener
        {
            ShouldListenTo = static source => source.Name is ClientMetrics.Name or ClientTraces.Name,
            Sample = (ref options) => options.Parent.TraceId == root.TraceId && spans.Count < SpansMax
                ? ActivitySamplingResult.AllDataAndRecorded
                : ActivitySamplingResult.None,
            ActivityStarted = spans.Enqueue,
        };
        ActivitySource.AddActivityListener(listener);
        CtlEnvironment silent = context.Environment with
        {
            Output = TextWriter.Null,
            OutputBytes = Stream.Null,
            OpenData = async (settings, token) =>
            {
                // An application connects once, so that is no part of its requests.
                Activity.Current = null;
                return await context.Environment.OpenData(settings, token);
            },
        };
        try
        {
            return await action(context with { Environment = silent }, cancellationToken);
        }
        finally
        {
            if (spans.Where(span => span.TraceId == root.TraceId).ToArray() is { Length: > 0 } own)
            {
                context.Print(TraceReport.Of(root.TraceId, Waterfall.Of(root.SpanId, own)));
            }
        }
    }
}
