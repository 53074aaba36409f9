using System.CommandLine;
using Kv.Client;
using Kv.Client.Admin;
using Kv.Ctl.Output;
using Kv.Protocol.V1;

namespace Kv.Ctl.Commands;

internal static class LogLevelCommand
{
    public static Command Build(CommandRunner runner)
    {
        var level = new Argument<string>("level") { Description = "The lowest level that is logged." };
        level.OneOf("trace", "debug", "info", "warn", "error");
        var only = new Option<ulong?>("--store") { Description = "The store's id (default: all).", HelpName = "id" };
        var command = new Command("log-level", "Sets the log level of running stores, until they restart.")
        {
            level, only,
        };
        runner.Attach(command, async (context, cancellationToken) =>
        {
            ulong? id = context.Parsed.GetValue(only);
            StoreInfo[] stores = await HealthCommands.FindStoresAsync(context, id, cancellationToken);
            var request = new SetLogLevelRequest { Level = context.Parsed.GetRequiredValue(level) };
            var list = new ReportList("stores", [new("store", "id"), new("before", "before"), new("level", "level")]);
            var failures = new List<string>();
            foreach (StoreInfo store in stores)
            {
                await using KvAdmin admin = context.OpenStore(store.ClientAddress);
                try
                {
                    SetLogLevelResponse set = await admin.SetLogLevelAsync(request, cancellationToken);
                    list.Rows.Add([Cell.Id(store.Id), Cell.Of(set.Before), Cell.Of(request.Level)]);
                }
                catch (KvException e)
                {
                    failures.Add($"store {store.Id} did not confirm the level: {e.Message}");
                }
            }

            context.Print(new Report().List(list));
            return failures.Count == 0 ? ExitCode.Success : throw CtlException.Failure(string.Join("; ", failures));
        });
        return command;
    }
}
