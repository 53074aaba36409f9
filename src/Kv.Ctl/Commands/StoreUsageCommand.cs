using System.CommandLine;
using Kv.Client;
using Kv.Client.Admin;
using Kv.Ctl.Output;
using Kv.Protocol.V1;

namespace Kv.Ctl.Commands;

internal static class StoreUsageCommand
{
    private static readonly Column[] ResourceColumns =
    [
        new("store", "store_id", IsNumber: true), new("resource", "resource"), new("used", "used", IsNumber: true),
        new("limit", "limit", IsNumber: true), new("rejected", "rejected", IsNumber: true),
    ];

    private static readonly Column[] TenantColumns =
    [
        new("store", "store_id", IsNumber: true), new("resource", "resource"), new("user", "user"),
        new("connection", "connection"), new("used", "used", IsNumber: true),
        new("rejected", "rejected", IsNumber: true),
    ];

    public static Command Build(CommandRunner runner)
    {
        var only = new Option<ulong?>("--store") { Description = "The store's id (default: all).", HelpName = "id" };
        var command = new Command("usage", "Shows which users and connections use a store's memory and other shares.")
        {
            only,
        };
        runner.Attach(command, async (context, cancellationToken) =>
        {
            ulong? id = context.Parsed.GetValue(only);
            var resources = new ReportList("resources", ResourceColumns);
            var tenants = new ReportList("users", TenantColumns) { IsHiddenWhenEmpty = true };
            var failures = new List<string>();
            foreach (StoreInfo store in await HealthCommands.FindStoresAsync(context, id, cancellationToken))
            {
                await using KvAdmin admin = context.OpenStore(store.ClientAddress);
                try
                {
                    DiagnoseResponse state = await admin.DiagnoseAsync(new() { Brief = true }, cancellationToken);
                    AddRows(store.Id, state, resources, tenants);
                }
                catch (KvException e)
                {
                    failures.Add($"store {store.Id} did not report its usage: {e.Message}");
                }
            }

            context.Print(new Report().List(resources).List(tenants));
            return failures.Count == 0 ? ExitCode.Success : throw CtlException.Failure(string.Join("; ", failures));
        });
        return command;
    }

    private static void AddRows(ulong store, DiagnoseResponse state, ReportList resources, ReportList tenants)
    {
        foreach (ResourceUsage usage in state.Usage)
        {
            Func<ulong, Cell> amount = usage.Resource is "memory" or "writes" ? Cell.Bytes : Cell.Of;
            Cell resource = Cell.Of(usage.Resource);
            resources.Rows.Add(
                [Cell.Id(store), resource, amount(usage.Used), amount(usage.Limit), Cell.Of(usage.Rejected)]);
            foreach (TenantUsage tenant in usage.Tenants)
            {
                tenants.Rows.Add(
                    [
                        Cell.Id(store), resource, Cell.OfOrNone(tenant.User), Cell.OfOrNone(tenant.Connection),
                        amount(tenant.Used), Cell.Of(tenant.Rejected),
                    ]);
            }
        }
    }
}
