using System.CommandLine;
using Kv.Client;
using Kv.Client.Admin;
using Kv.Ctl.Output;
using Kv.Protocol;

namespace Kv.Ctl.Commands;

/// <summary>What may lose data, and is the only way left when most copies are gone.</summary>
internal static class UnsafeCommands
{
    /// <summary>A recovered log may hold splits, and what came of them has to be recovered as well.</summary>
    private const int RoundsMax = 10;

    private const string StandbyAdvice = "a standby of this cluster may have writes that a recovery loses: see 'kvctl "
        + "standby status' there, and consider promoting it. After a recovery it halts, and keeps its data";

    private const string HoleAdvice = "the ranges without a replica stay unavailable: restore a backup into a new "
        + "cluster, and copy the other ranges there with 'kvctl export' and 'kvctl import'";

    private const string SystemHoleAdvice = "region 1 has no replica left, so placement stays down, and the cluster "
        + "cannot repair itself: copy the keys to a new cluster with 'kvctl export' and 'kvctl import'";

    private static readonly TimeSpan RoundPause = TimeSpan.FromSeconds(1);

    public static Command Build(CommandRunner runner) =>
        new("unsafe", "Recovers a cluster after stores were permanently lost. May lose data.")
        {
            BuildRecover(runner),
        };

    private static Command BuildRecover(CommandRunner runner)
    {
        Option<ulong[]> failed = CommandArguments.IdsOption(
            "--failed-stores",
            "The permanently lost stores. Omit the option if only replicas on running stores are corrupt.");
        var yes = new Option<bool>("--yes", "-y") { Description = "Confirms the recovery." };
        var dryRun = new Option<bool>("--dry-run")
        {
            Description = "Shows the plan and the data that may be lost, and changes nothing.",
        };
        var off = new Option<bool>("--surely-off")
        {
            Description =
                "Confirms that the unreachable failed stores are permanently off, and not behind a broken network.",
        };
        var command = new Command(
            "recover",
            "Recovers every region that has lost its quorum or all intact replicas, from its best remaining replica.")
        {
            failed, yes, dryRun, off,
        };
        command.Validators.Add(result =>
        {
            if (result.GetValue(yes) == result.GetValue(dryRun))
            {
                result.AddError("recover can lose data: check with --dry-run first, then add --yes");
            }
        });
        runner.Attach(command, (context, cancellationToken) => RecoverAsync(
            context,
            (context.Parsed.GetValue(failed) ?? []).ToHashSet(),
            surelyOff: context.Parsed.GetValue(off),
            isDone: !context.Parsed.GetValue(dryRun),
            cancellationToken));
        return command;
    }

    private static async Task<int> RecoverAsync(
        CommandContext context, HashSet<ulong> lost, bool surelyOff, bool isDone, CancellationToken cancellationToken)
    {
        // Certificates that cannot be used are refused before any store is asked.
        await context.OpenAdministration().DisposeAsync();
        UnsafeRecovery recovery = context.Environment.OpenRecovery(context.Connection);
        IReadOnlyList<string> seeds = context.Connection.Seeds;
        UnsafeRecoveryPlan plan = await recovery.PlanAsync(seeds, lost, surelyOff, cancellationToken);
        var done = new List<UnsafeRecoveryStep>(plan.Steps);
        var failures = new Dictionary<ulong, string>();
        if (isDone)
        {
            done.Clear();
            int rounds = 0;
            while (plan.Steps.Any(HasNotFailed) && rounds < RoundsMax)
            {
                UnsafeRecoveryStep[] steps = [.. plan.Steps.Where(HasNotFailed)];
                if (await TryStepsAsync(recovery, steps, lost, done, failures, cancellationToken))
                {
                    rounds++;
                    await Task.Delay(RoundPause, cancellationToken);
                }

                plan = await recovery.PlanAsync(seeds, lost, surelyOff, cancellationToken);
            }
        }

        context.Print(AdminReports.Recovered(done, plan.Holes, isDone && plan.Steps.Count == 0));
        if (done.Where(static step => step.IsStoppedCopy).ToArray() is { Length: > 0 } doubtful)
        {
            context.Warn(
                $"no intact replica is left of the regions {string.Join(", ", doubtful.Select(static s => s.RegionId))}"
                    + ": after the recovery any of their keys may be missing or outdated, even all of them. Restore "
                    + "their ranges from a backup");
        }

        if (isDone && plan.Steps.Count > 0)
        {
            ulong region = plan.Steps[0].RegionId;
            string reason = failures.TryGetValue(region, out string? message) ? $": {message}" : "";
            throw CtlException.Failure(
                $"regions that are not recovered yet: {plan.Steps.Count}, such as region {region}{reason}; run the "
                    + "command again");
        }

        if (done.Count == 0)
        {
            string repair = plan.Holes.Count == 0 ? "; placement re-creates the peers of dead stores" : "";
            await context.Environment.Error.WriteLineAsync(
                "every remaining region has a quorum: there is nothing to recover, and no store is declared lost"
                    + repair);
        }
        else
        {
            context.Warn(StandbyAdvice);
        }

        ReportHoles(context, plan, isDone);
        return ExitCode.Success;

        bool HasNotFailed(UnsafeRecoveryStep step) => !failures.ContainsKey(step.RegionId);
    }

    /// <exception cref="CtlException">The recovery has left the cluster without some of its regions.</exception>
    private static void ReportHoles(CommandContext context, UnsafeRecoveryPlan plan, bool isDone)
    {
        List<string> advice = [];
        if (plan.Holes.Any(static hole => hole.Start.Span.SequenceEqual(KeySpace.SystemStart)))
        {
            advice.Add(SystemHoleAdvice);
        }

        if (plan.Holes.Any(static hole => !hole.End.Span.SequenceEqual(KeySpace.SystemEnd)))
        {
            advice.Add(HoleAdvice);
        }

        if (isDone && advice.Count > 0)
        {
            throw CtlException.Failure(string.Join("; ", advice));
        }

        advice.ForEach(context.Warn);
    }

    /// <summary>
    /// False = a step has failed. That must not keep the other regions down, but they wait for a new plan, which checks
    /// again that no lost store is running.
    /// </summary>
    private static async Task<bool> TryStepsAsync(
        UnsafeRecovery recovery, UnsafeRecoveryStep[] steps, HashSet<ulong> lost, List<UnsafeRecoveryStep> done,
        Dictionary<ulong, string> failures, CancellationToken cancellationToken)
    {
        foreach (UnsafeRecoveryStep step in steps)
        {
            try
            {
                await recovery.RunAsync(step, lost, cancellationToken);
                done.Add(step);
            }
            catch (KvException cause)
            {
                failures[step.RegionId] = cause.Message;
                return false;
            }
        }

        return true;
    }
}
