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
                async () => ReportOf(await ListAsync(admin, first, count, cancellationToken)),
                survey => ReportOf([.. HealthReports.Regions(survey)
                    .Where(region => first.Length == 0 || (!region.System && EndsAfter(region.Region, first)))
                    .Take(count == 0 ? int.MaxValue : (int)Math.Min(count, int.MaxValue))]),
                cancellationToken);

            Report ReportOf(List<RegionStatus> regions)
            {
                if (HasGap(regions, startsAtFirstKey: first.Length == 0, endsAtLastKey: count == 0))
                {
                    context.Warn("no running store has reported the regions of some keys: see 'kvctl cluster check'");
                }

                return AdminReports.Regions(regions);
            }
        });
        return command;
    }

    /// <summary>An open bound is empty.</summary>
    private static bool HasGap(List<RegionStatus> listed, bool startsAtFirstKey, bool endsAtLastKey)
    {
        Region[] regions = [.. listed.Where(static one => !one.System).Select(static one => one.Region)];
        return regions.Length == 0
            ? endsAtLastKey
            : (startsAtFirstKey && !regions[0].StartKey.IsEmpty) || (endsAtLastKey && !regions[^1].EndKey.IsEmpty)
                || regions.Zip(regions.Skip(1)).Any(static pair => !pair.First.EndKey.IsEmpty
                    && pair.First.EndKey.Span.SequenceCompareTo(pair.Second.StartKey.Span) < 0);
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
