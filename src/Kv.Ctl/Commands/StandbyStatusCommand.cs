using System.CommandLine;
using Kv.Client;
using Kv.Client.Health;
using Kv.Ctl.Output;
using Kv.Ctl.Standby;
using Kv.Ctl.Text;
using Kv.Protocol.V1;

namespace Kv.Ctl.Commands;

/// <summary>kvctl standby status.</summary>
internal static class StandbyStatusCommand
{
    public static Command Build(CommandRunner runner)
    {
        var lagMax = new Option<TimeSpan?>("--lag-max")
        {
            Description = "Exits with 7 if a promotion would fail, or the standby is further behind, beyond its "
                + "delay. While the primary is idle, the lag grows to 30 s.",
            HelpName = "time",
            CustomParser =
                static result => CommandArguments.Parse<TimeSpan?>(result, static text => DurationText.Parse(text)),
        };
        var command = new Command("status", "Shows how far the standby is behind its primary.") { lagMax };
        runner.Attach(command, async (context, cancellationToken) =>
        {
            await using StandbyConnection cluster =
                await StandbyConnection.OpenAsync(context, context.Connection.Timeout, cancellationToken);
            StandbyState state = await StandbyState.ReadAsync(cluster.Standby, cancellationToken);
            DateTimeOffset now = TimeProvider.System.GetUtcNow();
            TimeSpan? bound = context.Parsed.GetValue(lagMax);
            string? problem = SiteFindings.WhyUnhealthy(state.ToProgress(), now, bound ?? SiteFindings.LagMax)
                ?? await FindClusterProblemAsync(context, now, bound, cancellationToken);
            context.Print(StandbyReports.Status(state, now, problem));
            return bound is not null && problem is not null
                ? throw new CtlException(ExitCode.Unhealthy, problem)
                : ExitCode.Success;
        });
        return command;
    }

    /// <summary>What 'cluster check' and the alerts see beyond the standby's records.</summary>
    private static async Task<string?> FindClusterProblemAsync(
        CommandContext context, DateTimeOffset now, TimeSpan? bound, CancellationToken cancellationToken)
    {
        try
        {
            var health = new ClusterHealth(await context.SurveyAsync(cancellationToken));
            if (health.Findings.FirstOrDefault(StopsPromotion) is { } fault)
            {
                return $"{fault.Text}; see 'kvctl cluster check'";
            }
        }
        catch (KvAccessDeniedException)
        {
            // The records alone need no right to monitor.
            return null;
        }

        // The recorded progress is seconds older than the records, so a tight bound does not fit it.
        StandbyProgress? recorded = (await HealthCommands.FindStatusAsync(context, cancellationToken))?.Standby;
        TimeSpan lagMax = bound > SiteFindings.LagMax ? bound.Value : SiteFindings.LagMax;
        return recorded is null ? null : SiteFindings.WhyUnhealthy(recorded, now, lagMax);
    }

    /// <summary>A promotion waits for an election.</summary>
    private static bool StopsPromotion(Finding finding) =>
        finding is { Severity: Severity.Critical, Kind: not "no-leader" } or { Kind: "disk-full" };
}
