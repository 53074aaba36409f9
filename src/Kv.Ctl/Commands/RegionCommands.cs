using System.CommandLine;
using Google.Protobuf;
using Kv.Client.Admin;
using Kv.Ctl.Output;
using Kv.Protocol.V1;

namespace Kv.Ctl.Commands;

internal static class RegionCommands
{
    private const uint PageRegions = 1000;

    public static Command Build(CommandRunner runner)
    {
        var region = new Command(
            "region", "Lists, splits and merges regions, and moves their leaders and replicas (peers).")
        {
            BuildList(runner), BuildShow(runner), RegionTransferCommand.Build(runner), RegionSplitCommand.Build(runner),
            RegionMergeCommand.Build(runner), RegionScatterCommand.Build(runner),
        };
        foreach (Command command in RegionPeersCommands.Build(runner))
        {
            region.Add(command);
        }

        return region;
    }

    private static Command BuildList(CommandRunner runner)
    {
        Option<byte[]?> start = CommandArguments.KeyOption("--start", "Starts at the region that holds this key.");
        var limit = new Option<long>("--limit", "-n")
        {
            Description = "The maximum number of regions; 0 = all (default: 0).",
            HelpName = "n",
            CustomParser = result =>
                CommandArguments.Parse(result, text => CommandArguments.Number(text, 0L, uint.MaxValue)),
        };
        var command = new Command("list", "Lists regions in the order of their keys.") { start, limit };
        runner.Attach(command, async (context, cancellationToken) =>
        {
            await using KvAdmin admin = context.OpenAdministration();
            byte[] first = context.Parsed.GetValue(start) ?? [];
            long count = context.Parsed.GetValue(limit);
            return await HealthCommands.PrintAsync(
                context,
                async () => AdminReports.Regions(await ListAsync(admin, first, count, cancellationToken)),
                survey => AdminReports.Regions(HealthReports.Regions(survey)
                    .Where(region => first.Length == 0 || (!region.System && EndsAfter(region.Region, first)))
                    .Take(count == 0 ? int.MaxValue : (int)Math.Min(count, int.MaxValue))),
                cancellationToken);
        });
        return command;
    }

    private static bool EndsAfter(Region region, byte[] key) =>
        region.EndKey.IsEmpty || region.EndKey.Span.SequenceCompareTo(key) > 0;

    private static async Task<List<RegionStatus>> ListAsync(
        KvAdmin admin, byte[] start, long limit, CancellationToken cancellationToken)
    {
        var regions = new List<RegionStatus>();
        ByteString next = ByteString.CopyFrom(start);
        while (true)
        {
            long left = limit == 0 ? PageRegions : Math.Min(PageRegions, limit - regions.Count);
            RegionListResponse page = await admin.RegionListAsync(
                new RegionListRequest { StartKey = next, Limit = (uint)left }, cancellationToken);
            regions.AddRange(page.Regions);
            if (!page.More || (limit > 0 && regions.Count >= limit))
            {
                return regions;
            }

            if (page.NextKey.Span.SequenceCompareTo(next.Span) <= 0)
            {
                throw CtlException.Failure(
                    "a store returned a page of regions that does not advance; see the store's log");
            }

            next = page.NextKey;
        }
    }

    private static Command BuildShow(CommandRunner runner)
    {
        var command = new Command("show", "Shows one region as its leader sees it.");
        IdInput region = IdInput.Region(command);
        runner.Attach(command, async (context, cancellationToken) =>
        {
            await using KvAdmin admin = context.OpenAdministration();
            context.Print(AdminReports.Region(
                await admin.RegionShowAsync(region.Of(context.Parsed), cancellationToken)));
            return ExitCode.Success;
        });
        return command;
    }
}
