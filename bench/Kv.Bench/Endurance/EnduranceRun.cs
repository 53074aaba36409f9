using System.Runtime.InteropServices;
using Kv.Ctl.Playground;

namespace Kv.Bench.Endurance;

/// <summary>The endurance benchmark: runs the selected scenarios in order, each on new stores.</summary>
internal sealed class EnduranceRun(EnduranceOptions options, Report report, CancellationToken stop)
{
    /// <summary>Returns the exit code: 1 if a bound is missed, 2 for a wrong command line.</summary>
    public static async Task<int> RunAsync(string[] args)
    {
        EnduranceOptions options;
        try
        {
            options = EnduranceOptions.Parse(args);
        }
        catch (Exception cause) when (cause is ArgumentException or LocalClusterException)
        {
            await Console.Error.WriteLineAsync(cause.Message);
            return 2;
        }

        // Ended from outside, it leaves no stores behind.
        using var stop = new CancellationTokenSource();
        void Interrupt(PosixSignalContext signal)
        {
            signal.Cancel = true;
            stop.Cancel();
        }

        using var terminated = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Interrupt);
        using var interrupted = PosixSignalRegistration.Create(PosixSignal.SIGINT, Interrupt);
        Console.WriteLine(
            $"# {options.Program}: {Environment.ProcessorCount} cores, three stores of "
            + $"{EnduranceCluster.BudgetMebibytes} MiB, {options.Percent} % of the full scale, {options.Lanes} lanes");
        var report = new Report(Console.Out);
        try
        {
            foreach (string name in options.Runs)
            {
                await new EnduranceRun(options, report, stop.Token).RunNamedAsync(name);
            }
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            report.Fail("interrupted");
        }

        return report.End();
    }

    private Task RunNamedAsync(string name) => name switch
    {
        "leases" => RunScenarioAsync(
            name, LeaseScenario.Settings, cluster => new LeaseScenario(cluster, options, report).RunAsync()),
        "reclaim" => RunScenarioAsync(name, [], cluster => new ReclaimScenario(cluster, options, report).RunAsync()),
        "together" => RunScenarioAsync(
            name, TogetherScenario.Settings, cluster => new TogetherScenario(cluster, options, report).RunAsync()),
        _ => RunLoadAsync(AgingLoad.All.Single(load => load.Name == name)),
    };

    private async Task RunLoadAsync(AgingLoad load)
    {
        foreach (string variant in options.Variants)
        {
            await new AgingScenario(load, variant == "beside", options, report).RunAsync(stop);
        }
    }

    private async Task RunScenarioAsync(string name, string[] settings, Func<EnduranceCluster, Task> scenario)
    {
        async Task WorkAsync(EnduranceCluster cluster)
        {
            await scenario(cluster);
            report.Figure("peak memory, MiB", cluster.PeakMebibytes, EnduranceCluster.BudgetMebibytes);
        }

        report.Begin(name);
        if (await EnduranceCluster.RunAsync(options.Program, settings, WorkAsync, stop) is { } failure)
        {
            report.Fail(failure);
        }
    }
}
