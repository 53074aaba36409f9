// Owns the judgement of 'cluster check' and 'placement rules check': they report no fault that is not there, and every
// one that has lasted 10 s.
using Kv.Base;
using Kv.Client;
using Kv.Client.Health;
using Kv.Placement;
using Kv.Protocol.V1;
using Kv.Simulation.Operators;

namespace Kv.Simulation.Health;

internal sealed class CheckOracle(OperatorWorld world, Machine[] machines, TrueState truth)
{
    private const int LastedMs = 10_000;

    /// <summary>The stores need so long to notice that a fault has ended, and to catch up.</summary>
    private const int RecoveryMs = 5_000;

    /// <summary>Placement hears of a change with the next report.</summary>
    private const int ReportMs = 1_500;

    private const int ResponseMsMax = 120;

    private static readonly TrueFault[] Outages = [TrueFault.StoreDown, TrueFault.LinkCut];

    /// <summary>Each kind of finding needs one of these faults. Any other kind is a false alarm.</summary>
    private static readonly Dictionary<string, TrueFault[]> Causes = new()
    {
        ["store-unreachable"] = [TrueFault.StoreDown],
        ["client-cut"] = [TrueFault.StoreDown],
        ["store-isolated"] = Outages,
        ["link-cut"] = Outages,
        ["store-not-ready"] = Outages,
        ["quorum-behind"] = Outages,
        ["no-quorum"] = [TrueFault.NoQuorum, TrueFault.QuorumReconnects],
        ["no-replica"] = [TrueFault.NoQuorum],
        ["no-leader"] = [TrueFault.NoLeader],
        ["replicas-missing"] = [TrueFault.VoterMissing, TrueFault.VoterEmpty, TrueFault.LinkCut],
    };

    /// <summary>Each lasting fault needs one of these findings.</summary>
    private static readonly Dictionary<TrueFault, string[]> Reports = new()
    {
        [TrueFault.StoreDown] = ["store-unreachable"],
        [TrueFault.LinkCut] = ["store-isolated", "link-cut"],
        [TrueFault.NoQuorum] = ["no-quorum", "no-replica"],
        [TrueFault.NoLeader] = ["no-leader", "no-quorum", "no-replica"],
        [TrueFault.VoterMissing] = ["replicas-missing", "no-quorum", "no-replica"],
        [TrueFault.VoterEmpty] = ["replicas-missing", "no-quorum", "no-replica"],
    };

    /// <summary>False = a single survey gives the verdict, which shows that the oracle can fail.</summary>
    public bool Confirms { get; init; } = true;

    public void CheckCluster()
    {
        Instant began = world.Clock.Now;
        Task<ClusterSurvey> taking = !Confirms ? SurveyAsync() : ClusterSurvey.TakeConfirmedAsync(
            SurveyAsync, PauseAsync, static work => Task.FromResult(work()));

        // Every call has its response when it returns.
        Invariant.Require(taking.IsCompleted);
        truth.Look();
        Finding[] findings = [.. new ClusterHealth(taking.Result).Findings];
        foreach (Finding alarm in findings.Where(static finding => finding.Severity != Severity.Info))
        {
            world.Count(alarm.Kind);

            // A link that has failed twice counts as flapping for a while.
            bool isTrue = alarm.Kind is "link-unstable" or "bad-network"
                ? truth.WasSeenSince(Instant.Zero, Outages)
                : truth.WasSeenSince(began.PlusMs(-RecoveryMs), Causes.GetValueOrDefault(alarm.Kind, []));
            Require(isTrue, $"a false alarm: {alarm.Kind}: {alarm.Text}");
        }

        foreach ((TrueFault fault, string[] kinds) in Reports.Where(
            one => taking.Result.Answers.Count > 0 && truth.HasLastedSince(began.PlusMs(-LastedMs), one.Key)))
        {
            world.Count($"lasting {fault}");
            Require(
                findings.Any(finding => kinds.Contains(finding.Kind)),
                $"{fault} is not reported: {string.Join(", ", findings.Select(static finding => finding.Text))}");
        }

        world.Count(findings.All(static finding => finding.Severity == Severity.Info) ? "healthy" : "not healthy");
    }

    /// <summary>Whether voters could be spread depends on the stores that run, so outages are not judged.</summary>
    public void CheckRules()
    {
        Instant began = world.Clock.Now;
        RulesCheck? check = null;
        foreach (Machine machine in machines)
        {
            machine.Server?.Serving?.Placement.Ask(
                new GetRulesRequest { Check = true },
                (Answer<GetRulesResponse> answer) => check ??= answer.Value?.Check);
        }

        if (!world.PassUntil(() => check is not null, ReportMs) || check!.IsIncomplete
            || truth.WasSeenSince(began.PlusMs(-LastedMs), Outages))
        {
            return;
        }

        bool fails = check.SharedPlace > check.Unavoidable;
        world.Count(fails ? "rules violated" : "rules kept");
        Require(!fails || truth.WasSeenSince(began.PlusMs(-ReportMs), TrueFault.RackShared), $"a false alarm: {check}");
        Require(
            fails || !truth.HasLastedSince(began.PlusMs(-LastedMs), TrueFault.RackShared),
            $"a shared rack is not reported: {check}");
    }

    private void Require(bool holds, string problem)
    {
        if (!holds)
        {
            world.Problem(problem);
        }
    }

    private Task PauseAsync(TimeSpan pause)
    {
        world.Pass((int)pause.TotalMilliseconds);
        return Task.CompletedTask;
    }

    private Task<ClusterSurvey> SurveyAsync() =>
        ClusterSurvey.TakeAsync("the operator", world.Shuffle(machines.Select(one => one.ClientAddress)), AskAsync);

    /// <summary>The stores respond one after another, so that regions change in between.</summary>
    private ValueTask<UnsafeSurveyResponse> AskAsync(string address)
    {
        world.Pass(world.Random.Next(ResponseMsMax));
        Machine machine = world.At(address);
        UnsafeSurveyResponse? response = null;
        machine.Store?.Survey(survey => response = survey.Clone());
        if (machine.Store is null || !world.PassUntil(() => response is not null, ResponseMsMax))
        {
            throw new KvException($"{machine.Name} does not respond");
        }

        response!.NotReady = machine.Server?.WhyNotReady ?? "";
        return ValueTask.FromResult(response);
    }
}
