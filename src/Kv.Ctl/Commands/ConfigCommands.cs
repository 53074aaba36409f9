using System.CommandLine;
using Kv.Client.Admin;
using Kv.Ctl.Output;
using Kv.Protocol.V1;

namespace Kv.Ctl.Commands;

/// <summary>Placement's settings that are changed for the whole cluster while it runs.</summary>
internal static class ConfigCommands
{
    public static Command Build(CommandRunner runner) =>
        new("config", "Shows and changes placement settings while the cluster runs.")
        {
            BuildShow(runner), BuildSet(runner), BuildReset(runner),
        };

    private static Command BuildShow(CommandRunner runner)
    {
        var history = new Option<bool>("--history") { Description = "Lists the changes instead, newest first." };
        var command = new Command("show", "Shows the settings with their values and meanings.") { history };
        runner.Attach(command, async (context, cancellationToken) =>
        {
            bool isHistory = context.Parsed.GetValue(history);
            await using KvAdmin admin = context.OpenAdministration();
            ConfigShowResponse answer = await admin.ConfigShowAsync(isHistory, cancellationToken);
            context.Print(isHistory ? AdminReports.ConfigHistory(answer) : AdminReports.Config(answer.Values));
            return ExitCode.Success;
        });
        return command;
    }

    private static Command BuildSet(CommandRunner runner)
    {
        Argument<string> name = Name();
        var value = new Argument<string>("value")
        {
            Description = "The new value, written as 'config show' prints it.",
        };
        Option<bool> dryRun = DryRun();
        var command = new Command("set",
            "Changes a setting for the whole cluster. The change takes effect at once and survives restarts.")
        {
            name, value, dryRun,
        };
        command.Validators.Add(result =>
        {
            if (result.GetResult(value) is { Tokens: [{ Value: "" }] })
            {
                result.AddError("the value is empty; 'kvctl config reset' undoes a change");
            }
        });
        runner.Attach(command, (context, cancellationToken) => SetAsync(
            context,
            context.Parsed.GetRequiredValue(name),
            context.Parsed.GetRequiredValue(value),
            context.Parsed.GetValue(dryRun),
            cancellationToken));
        return command;
    }

    private static Command BuildReset(CommandRunner runner)
    {
        Argument<string> name = Name();
        Option<bool> dryRun = DryRun();
        var command = new Command("reset", "Resets a setting to the value that the stores were started with.")
        {
            name, dryRun,
        };
        runner.Attach(command, (context, cancellationToken) => SetAsync(
            context, context.Parsed.GetRequiredValue(name), "", context.Parsed.GetValue(dryRun), cancellationToken));
        return command;
    }

    private static async Task<int> SetAsync(
        CommandContext context, string name, string value, bool isDryRun, CancellationToken cancellationToken)
    {
        await using KvAdmin admin = context.OpenAdministration();
        ConfigSetResponse answer = await admin.ConfigSetAsync(
            new ConfigSetRequest { Name = name, Value = value, DryRun = isDryRun }, cancellationToken);
        context.Print(AdminReports.ConfigChanged(answer.Value, isDone: !isDryRun));
        return ExitCode.Success;
    }

    private static Argument<string> Name() => new("name") { Description = "The setting, as 'config show' names it." };

    private static Option<bool> DryRun() =>
        CommandArguments.DryRun("Checks the value, and changes nothing.");
}
