using System.CommandLine;
using Kv.Client.Admin;
using Kv.Ctl.Output;
using Kv.Protocol.V1;

namespace Kv.Ctl.Commands;

internal static class ExplainCommands
{
    public static Command Build(CommandRunner runner)
    {
        var ofRegion = new Command("region",
            "Explains where a region's replicas are, and what placement is doing with them.");
        IdInput region = IdInput.Region(ofRegion);
        Attach(runner, ofRegion, parsed => new ExplainRequest { RegionId = region.Of(parsed) });

        var ofStore = new Command("store", "Explains why a store gains or loses replicas and leaders, or does not.");
        IdInput store = IdInput.Store(ofStore);
        Attach(runner, ofStore, parsed => new ExplainRequest { StoreId = store.Of(parsed) });

        Argument<string> scheduler = SchedulerCommands.Name();
        var ofScheduler = new Command("scheduler",
            "Explains why a scheduler moves regions, or does not.") { scheduler };
        Attach(runner, ofScheduler, parsed => new ExplainRequest { Scheduler = parsed.GetRequiredValue(scheduler) });
        return new Command("explain", "Explains placement's decisions, and suggests the next step.")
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
