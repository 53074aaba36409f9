using System.CommandLine;
using Google.Protobuf.Collections;
using Kv.Client;
using Kv.Client.Admin;
using Kv.Ctl.Output;
using Kv.Protocol.V1;
using Kv.Recovery.Text;

namespace Kv.Ctl.Commands;

internal static class RegionSplitCommand
{
    /// <summary>Placement gives a split up after half of it.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    public static Command Build(CommandRunner runner)
    {
        var command = new Command("split",
            "Splits a region into several. Waits up to 1m until all of them have a leader.");
        Func<ParseResult, SplitRegionRequest> request = RegionChangeOptions.Split(command);
        var scatter = new Option<bool>("--scatter")
        {
            Description = "Spreads the new regions over the stores, as 'region scatter' does.",
        };
        command.Options.Add(scatter);
        runner.Attach(command, async (context, cancellationToken) =>
        {
            context.Print(await AskAsync(
                context, request(context.Parsed), context.Parsed.GetValue(scatter), cancellationToken));
            return ExitCode.Success;
        });
        return command;
    }

    /// <param name="context">Names the cluster.</param>
    /// <param name="wish">The split.</param>
    /// <param name="scatter">Whether to spread what the region has become.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    public static async Task<Report> AskAsync(
        CommandContext context, SplitRegionRequest wish, bool scatter, CancellationToken cancellationToken)
    {
        SharedTimeout calls = context.ShareTimeout(Patience);
        SplitRegionResponse answer = await SentOnce.AnswerAsync(ResumedSplit.RunAsync(calls, wish, cancellationToken));
        await using KvAdmin admin = context.OpenAdministration(Patience);
        if (wish is { DryRun: true, SplitKeys.Count: 0 })
        {
            await RequireKeysAsync(admin, wish, cancellationToken);
        }

        uint? moves = scatter ? await ScatterAsync(admin, answer.Regions, wish.DryRun, cancellationToken) : null;
        return AdminReports.Split(answer, isDone: !wish.DryRun, wish.DryRun ? null : moves);
    }

    /// <summary>Placement does not know whether there are enough keys to cut at; the region's leader does.</summary>
    private static async Task RequireKeysAsync(
        KvAdmin admin, SplitRegionRequest wish, CancellationToken cancellationToken)
    {
        uint count = Math.Max(wish.Count, 2);
        ulong keys = (await admin.RegionShowAsync(wish.RegionId, cancellationToken)).Status.Keys;
        if (keys < count)
        {
            throw CtlException.Failure(
                $"region {wish.RegionId} holds {QuantityText.Of((long)keys, "key", "keys")}, too few to make {count} "
                    + "regions of it; --key splits it at any key");
        }
    }

    private static async Task<uint> ScatterAsync(
        KvAdmin admin,
        RepeatedField<RegionStatus> regions,
        bool isDryRun,
        CancellationToken cancellationToken)
    {
        var range = new ScatterRegionsRequest
        {
            StartKey = regions[0].Region.StartKey,
            EndKey = regions[^1].Region.EndKey,
            DryRun = isDryRun,
        };
        try
        {
            return (await admin.ScatterRegionsAsync(range, cancellationToken)).MovesLeft;
        }
        catch (KvException cause) when (!isDryRun)
        {
            throw new CtlException(
                cause is KvUndeterminedException ? ExitCode.Undetermined : ExitCode.Failure,
                $"the region was split into {regions.Count}, but they may not have been spread: {cause.Message}; "
                    + "'kvctl region scatter' spreads a range",
                cause);
        }
    }
}
