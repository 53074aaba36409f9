using System.CommandLine;
using Kv.Client.Admin;
using Kv.Ctl.Output;
using Kv.Protocol.V1;

namespace Kv.Ctl.Commands;

internal static class ExplainCommands
{
    public static Command Build(CommandRunner runner)
    {
        var ofRegion = new Command("region", "Why a region is where it is, and what is being done with it.");
        IdInput region = IdInput.Region(ofRegion);
        Attach(runner, ofRegion, parsed => new ExplainRequest { RegionId = region.Of(parsed) });

        var ofStore = new Command("store", "Why a store gets or gives up peers and leaders, or does not.");
        IdInput store = IdInput.Store(ofStore);
        Attach(runner, ofStore, parsed => new ExplainRequest { StoreId = store.Of(parsed) });

        Argument<string> scheduler = SchedulerCommands.Name();
        var ofScheduler = new Command("scheduler", "Why a scheduler moves something, or does not.") { scheduler };
        Attach(runner, ofScheduler, parsed => new ExplainRequest { Scheduler = parsed.GetRequiredValue(scheduler) });
        return new Command("explain", "Says why something is as it is, and what to do next.")
        {
            ofRegion, ofStore, ofScheduler,
        };
    }

    private static void Attach(CommandRunner runner, Command command, Func<ParseResult, ExplainRequest> request) =>
        runner.Attach(command, async (context, cancellationToken) =>
        {
            await using KvAdmin admin = context.OpenAdministration();
            return await HealthCommands.PrintAsync(
                context,
                async () => AdminReports.Explained(
                    await admin.ExplainAsync(request(context.Parsed), cancellationToken)),
                static survey => AdminReports.Explained(HealthReports.Explanation(survey)),
                cancellationToken);
        });
}
