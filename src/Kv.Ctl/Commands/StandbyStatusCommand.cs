using System.CommandLine;
using Kv.Client;
using Kv.Client.Health;
using Kv.Ctl.Output;
using Kv.Ctl.Text;
using Kv.Protocol.V1;
using Kv.Recovery.Standby;

namespace Kv.Ctl.Commands;

/// <summary>kvctl standby status.</summary>
internal static class StandbyStatusCommand
{
    private static readonly TimeSpan PlacementPatience = TimeSpan.FromSeconds(3);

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
            context = context.AtAnySite();
            await using StandbyConnection cluster =
                await StandbyConnection.OpenAsync(context, context.Connection.Timeout, cancellationToken);
            StandbyState state = await StandbyState.ReadAsync(cluster.Standby, cancellationToken);
            DateTimeOffset now = TimeProvider.System.GetUtcNow();
            TimeSpan? bound = context.Parsed.GetValue(lagMax);
            string? problem = SiteFindings.WhyUnhealthy(state.ToProgress(), now, bound ?? SiteFindings.LagMax)
                ?? await FindClusterProblemAsync(context, now, bound, cancellationToken);
            context.Print(await ReportAsync(context, cluster, state, problem, cancellationToken));
            return bound is not null && problem is not null
                ? throw new CtlException(ExitCode.Unhealthy, problem)
                : ExitCode.Success;
        });
        return command;
    }

    /// <summary>The status with its warnings, which no promotion waits for.</summary>
    public static async Task<Report> ReportAsync(
        CommandContext context, StandbyConnection cluster, StandbyState state, string? problem,
        CancellationToken cancellationToken)
    {
        Report report = StandbyReports.Status(state, TimeProvider.System.GetUtcNow(), problem);
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        patience.CancelAfter(PlacementPatience);
        string[] lockedOut = [];
        string warnings;
        try
        {
            Pairing pairing = await Pairings.ReadAsync(cluster.Standby, state.Role, patience.Token);
            AccessPolicy policy = (await cluster.Admin.GetPolicyAsync(new(), patience.Token)).Policy;
            lockedOut = PairAccess.FindLockedOut(pairing, policy);
            warnings = string.Join("; ", PairAccess.Warn(pairing, policy));
        }
        catch (Exception cause)
            when (cause is KvException or OperationCanceledException && !cancellationToken.IsCancellationRequested)
        {
            string why = cause is KvException ? cause.Message : "placement does not respond";
            warnings = $"the pair's grant and users cannot be checked: {why}";
        }

        if (context.Format == OutputFormat.Plain && warnings.Length > 0)
        {
            context.Warn(warnings);
        }

        return report
            .FactNotPlain("locked-out users", "locked_out_users", Cell.Of((ulong)lockedOut.Length))
            .FactNotPlain("warnings", "warnings", Cell.OfOrNone(warnings));
    }

    /// <summary>What 'cluster check' and the alerts see beyond the standby's records.</summary>
    private static async Task<string?> FindClusterProblemAsync(
        CommandContext context, DateTimeOffset now, TimeSpan? bound, CancellationToken cancellationToken)
    {
        try
        {
            var health = new ClusterHealth(await context.SurveyConfirmedAsync(cancellationToken));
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
