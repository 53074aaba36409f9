using System.CommandLine;
using Kv.Client.Admin;
using Kv.Ctl.Output;
using Kv.Protocol.V1;

namespace Kv.Ctl.Commands;

internal static class RegionMergeCommand
{
    /// <summary>
    /// Placement gives the moves of peers before it up after ten minutes, the merge itself after one.
    /// </summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(12);

    public static Command Build(CommandRunner runner)
    {
        var command = new Command(
            "merge",
            "Merges a region into a neighbour, after moving its replicas to the neighbour's stores. Waits up to 12m.");
        Func<ParseResult, MergeRegionsRequest> request = RegionChangeOptions.Merge(command);
        runner.Attach(command, async (context, cancellationToken) =>
        {
            await using KvAdmin admin = context.OpenAdministration(Patience);
            context.Print(await AskAsync(admin, request(context.Parsed), cancellationToken));
            return ExitCode.Success;
        });
        return command;
    }

    public static async Task<Report> AskAsync(
        KvAdmin admin, MergeRegionsRequest wish, CancellationToken cancellationToken) =>
        AdminReports.Merged(
            await SentOnce.AnswerAsync(admin.MergeRegionsAsync(wish, cancellationToken)), isDone: !wish.DryRun);
}
