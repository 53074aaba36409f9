using System.CommandLine;
using Kv.Client.Admin;
using Kv.Ctl.Output;

namespace Kv.Ctl.Commands;

internal static class HotCommands
{
    private const int LimitMax = 10_000;

    public static Command Build(CommandRunner runner) =>
        new("hot", "Shows the busiest regions, stores and keys.")
        {
            BuildRegions(runner), BuildStores(runner), BuildKeys(runner),
        };

    private static Command BuildRegions(CommandRunner runner)
    {
        var limit = new Option<int>("--limit", "-n")
        {
            Description = "The maximum number of regions (default: 20).",
            HelpName = "n",
            CustomParser = result => CommandArguments.Parse(result, text => CommandArguments.Number(text, 1, LimitMax)),
        };
        var command = new Command("regions", "Lists regions by request rate, the busiest first.") { limit };
        runner.Attach(command, async (context, cancellationToken) =>
        {
            await using KvAdmin admin = context.OpenAdministration();
            context.Print(AdminReports.HotRegions(
                await admin.HotRegionsAsync((uint)context.Parsed.GetValue(limit), cancellationToken)));
            return ExitCode.Success;
        });
        return command;
    }

    private static Command BuildStores(CommandRunner runner)
    {
        var command = new Command("stores",
            "Lists stores by the request rate of the regions that they lead, the busiest first.");
        runner.Attach(command, async (context, cancellationToken) =>
        {
            await using KvAdmin admin = context.OpenAdministration();
            context.Print(AdminReports.HotStores(await admin.StoreListAsync(cancellationToken)));
            return ExitCode.Success;
        });
        return command;
    }

    private static Command BuildKeys(CommandRunner runner)
    {
        var command = new Command("keys", "Lists the most requested keys of a region.");
        IdInput region = IdInput.Region(command, "The region's id; 'hot regions' lists them.");
        runner.Attach(command, async (context, cancellationToken) =>
        {
            await using KvAdmin admin = context.OpenAdministration();
            context.Print(AdminReports.HotKeys(
                await admin.HotKeysAsync(region.Of(context.Parsed), cancellationToken)));
            return ExitCode.Success;
        });
        return command;
    }
}
