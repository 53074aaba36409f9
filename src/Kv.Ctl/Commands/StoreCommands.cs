using System.CommandLine;
using Kv.Client.Admin;
using Kv.Ctl.Output;
using Kv.Protocol.V1;

namespace Kv.Ctl.Commands;

internal static class StoreCommands
{
    public static Command Build(CommandRunner runner)
    {
        var store = new Command("store", "Lists, labels, drains and removes stores.")
        {
            BuildList(runner), BuildShow(runner), StoreUsageCommand.Build(runner), HealthCommands.BuildCanStop(runner),
        };
        foreach (Command command in StoreChangeCommands.Build(runner))
        {
            store.Add(command);
        }

        return store;
    }

    private static Command BuildList(CommandRunner runner)
    {
        var command = new Command("list", "Lists the stores with their state, addresses and load.");
        runner.Attach(command, async (context, cancellationToken) =>
        {
            await using KvAdmin admin = context.OpenAdministration();
            return await HealthCommands.PrintAsync(
                context,
                async () => AdminReports.Stores(await admin.StoreListAsync(cancellationToken)),
                static survey => AdminReports.Stores(HealthReports.Stores(survey)),
                cancellationToken);
        });
        return command;
    }

    private static Command BuildShow(CommandRunner runner)
    {
        var command = new Command("show", "Shows a store's details, and explains its state.");
        IdInput store = IdInput.Store(command);
        runner.Attach(command, async (context, cancellationToken) =>
        {
            ulong id = store.Of(context.Parsed);
            await using KvAdmin admin = context.OpenAdministration();
            StoreListResponse all = await admin.StoreListAsync(cancellationToken);
            StoreStatus status = all.Stores.FirstOrDefault(status => status.Store.Id == id)
                ?? throw CtlException.Failure($"there is no store {id}; 'kvctl store list' lists them");
            ExplainResponse why = await admin.ExplainAsync(new ExplainRequest { StoreId = id }, cancellationToken);
            context.Print(AdminReports.Store(status, why.Explanations));
            return ExitCode.Success;
        });
        return command;
    }
}
