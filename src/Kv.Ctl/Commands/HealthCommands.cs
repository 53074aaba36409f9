using System.CommandLine;
using Kv.Client;
using Kv.Client.Admin;
using Kv.Client.Health;
using Kv.Ctl.Output;
using Kv.Protocol.V1;

namespace Kv.Ctl.Commands;

/// <summary>Commands that ask each store directly, so they work without placement and without a quorum.</summary>
internal static class HealthCommands
{
    private static readonly TimeSpan PlacementPatience = TimeSpan.FromSeconds(1);

    private static readonly Finding HalfRestored = new(
        Severity.Warning, "half-restored", "a restore has not finished, so keys are missing",
        "wait for 'kvctl restore', or repeat that command to resume it");

    public static Command BuildCheck(CommandRunner runner)
    {
        var command = new Command(
            "check", "Checks stores, links and quorums, and what one more failure would cost. Exit code 7: a fault.");
        runner.Attach(command, async (context, cancellationToken) =>
        {
            ClusterSurvey survey = RequireResponse(await context.SurveyConfirmedAsync(cancellationToken));
            ClusterStatusResponse? status = await FindStatusAsync(context, cancellationToken);
            List<Finding> more = [.. ClusterCommands.FindingsOf(status)];
            if (new ClusterHealth(survey).IsHealthy
                && await ClusterCommands.IsHalfRestoredAsync(context, cancellationToken) == true)
            {
                more.Add(HalfRestored);
            }
            else if (survey.Stores.Any(store => !survey.Runs(store.Id)))
            {
                more.AddRange(RepairFindings.Of(status?.Stores ?? []));
            }

            more.AddRange(QuotaFindings.Of(status));
            var health = new ClusterHealth(survey, [.. more]);
            context.Print(HealthReports.Check(health));
            return health.IsHealthy ? ExitCode.Success : ExitCode.Unhealthy;
        });
        return command;
    }

    /// <summary>Null if placement does not respond soon: the check must not wait for it.</summary>
    public static async Task<ClusterStatusResponse?> FindStatusAsync(
        CommandContext context, CancellationToken cancellationToken)
    {
        try
        {
            await using KvAdmin admin = context.Environment.OpenAdministration(
                context.Connection with { Timeout = PlacementPatience });
            return await admin.ClusterStatusAsync(cancellationToken);
        }
        catch (KvException)
        {
            return null;
        }
    }

    /// <summary>The store with this id, or all stores.</summary>
    public static async Task<StoreInfo[]> FindStoresAsync(
        CommandContext context, ulong? id, CancellationToken cancellationToken)
    {
        ClusterSurvey survey = await SurveyAsync(context, cancellationToken);
        StoreInfo[] stores = [.. survey.Stores.Where(store => store.Id == (id ?? store.Id))];
        return stores.Length > 0
            ? stores
            : throw CtlException.Failure($"there is no store {id}; 'kvctl store list' lists them");
    }

    public static Command BuildCanStop(CommandRunner runner)
    {
        var command = new Command(
            "can-stop", "Checks that every region keeps its quorum if the store stops now. Exit code 7: no.");
        IdInput store = IdInput.Store(command);
        Option<bool> wait = Polling.Option("Waits until the store can stop");
        command.Options.Add(wait);
        runner.Attach(command, async (context, cancellationToken) =>
        {
            ulong id = store.Of(context.Parsed);
            string? whyNot = await Polling.UntilAsync(
                context, context.Parsed.GetValue(wait), WhyNotAsync, static why => why is null, cancellationToken);
            context.Print(new Report()
                .Fact("store", "id", Cell.Id(id))
                .Fact("can stop", "can_stop", Cell.Of(whyNot is null))
                .Fact("reason", "reason", Cell.OfOrNone(whyNot ?? "")));
            return whyNot is null ? ExitCode.Success : ExitCode.Unhealthy;

            async Task<string?> WhyNotAsync()
            {
                ClusterSurvey survey = await SurveyAsync(context, cancellationToken);
                return survey.Stores.Any(known => known.Id == id)
                    ? new ClusterHealth(survey).WhyNotStop(id)
                    : throw CtlException.Failure($"there is no store {id}; 'kvctl store list' lists them");
            }
        });
        return command;
    }

    /// <summary>
    /// Prints placement's report. If placement does not answer, prints the stores' own, and fails all the same.
    /// </summary>
    public static async Task<int> PrintAsync(
        CommandContext context,
        Func<Task<Report>> fromPlacement,
        Func<ClusterSurvey, Report> fromStores,
        CancellationToken cancellationToken)
    {
        try
        {
            context.Print(await fromPlacement());
            return ExitCode.Success;
        }
        catch (KvException cause) when (cause is KvUnavailableException or KvTimeoutException)
        {
            ClusterSurvey survey = await context.SurveyAsync(cancellationToken);
            if (survey.Answers.Count == 0)
            {
                throw;
            }

            context.Print(fromStores(survey));
            throw CtlException.Failure(
                "placement does not respond, so the output is what each store reports itself: "
                    + CtlFailures.Explain(cause, survey).Message,
                cause);
        }
    }

    /// <summary>Fails if no store responds.</summary>
    public static async Task<ClusterSurvey> SurveyAsync(CommandContext context, CancellationToken cancellationToken) =>
        RequireResponse(await context.SurveyAsync(cancellationToken));

    private static ClusterSurvey RequireResponse(ClusterSurvey survey) => survey.Answers.Count > 0
        ? survey
        : throw new KvUnavailableException(
            "no store responded: "
                + string.Join("; ", survey.Failures.Select(static one => $"{one.Key}: {one.Value}")));
}
