using System.CommandLine;
using Kv.Client;
using Kv.Client.Health;
using Kv.Ctl.Output;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Recovery.Standby;

namespace Kv.Ctl.Commands;

/// <summary>kvctl cluster read-only.</summary>
internal static class ReadOnlyCommands
{
    public static Command Build(CommandRunner runner)
    {
        var on = new Command("on", "Makes the cluster read-only. Once it returns, no further write commits.");
        Attach(runner, on, static (_, maintenance, cancellationToken) => maintenance.BeginAsync(cancellationToken));

        var force = new Option<bool>("--force")
        {
            Description = "Also after a switchover, if the cluster that took the writes is permanently lost.",
        };
        var off = new Command("off", "Makes the cluster accept writes again.") { force };
        Attach(runner, off, (context, maintenance, cancellationToken) =>
            maintenance.EndAsync(context.Parsed.GetValue(force), cancellationToken));

        var status = new Command("status", "Shows whether the cluster is read-only, and why.");
        runner.Attach(status, static async (context, cancellationToken) =>
        {
            Finding? found = SiteFindings.OfWriteModes(await HealthCommands.SurveyAsync(context, cancellationToken));
            context.Print(ReportOf(found is { Kind: not SiteFindings.PartlyReadOnly }, found?.Text));
            return ExitCode.Success;
        });
        return new Command("read-only", "Has the stores reject all writes, for maintenance.") { on, off, status };
    }

    private static void Attach(
        CommandRunner runner, Command command,
        Func<CommandContext, Maintenance, CancellationToken, Task<WriteMode>> change)
    {
        Option<bool> dryRun = CommandArguments.DryRun("Checks the change and prints its result, without making it.");
        command.Add(dryRun);
        runner.Attach(command, async (context, cancellationToken) =>
        {
            context = await context.AtOneSiteAsync(cancellationToken);
            await using StandbyConnection cluster = await StandbyConnection.OpenAsync(context, cancellationToken);
            var maintenance = new Maintenance(cluster.Standby) { IsDryRun = context.Parsed.GetValue(dryRun) };
            await StandbyCommands.ResumablyAsync(ChangeAsync, cancellationToken);
            return ExitCode.Success;

            async Task ChangeAsync()
            {
                try
                {
                    WriteMode mode = await change(context, maintenance, cancellationToken);
                    context.Print(ReportOf(mode.Kind != WriteModeKind.Writable, WriteModes.WhyReadOnly(mode))
                        .FactNotPlain("done", "done", Cell.Of(!maintenance.IsDryRun)));
                    if (maintenance.IsDryRun)
                    {
                        await context.Environment.Error.WriteLineAsync("dry run: nothing was changed");
                    }
                }
                catch (KvTimeoutException cause)
                {
                    throw CtlException.Failure(
                        $"{cause.Message}; some regions may have changed, so run the command again", cause);
                }
            }
        });
    }

    private static Report ReportOf(bool isReadOnly, string? reason) => new Report()
        .Fact("read-only", "read_only", Cell.Of(isReadOnly))
        .Fact("reason", "reason", Cell.OfOrNone(reason ?? ""));
}
