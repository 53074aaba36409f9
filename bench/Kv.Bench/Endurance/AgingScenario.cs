using System.Diagnostics;

namespace Kv.Bench.Endurance;

/// <summary>Compares a long run of a load with its first steps on new clusters, and with a baseline program.</summary>
internal sealed class AgingScenario(AgingLoad load, bool beside, EnduranceOptions options, Report report)
{
    private const int YoungStepsPerLane = 32;
    private const double CpuRatioMax = 3;
    private const double LatencyRatioMax = 2;
    private const double WrittenRatioMax = 2;

    private readonly List<Measurement> _young = [];
    private readonly Measurement _old = new(load, beside, options, report);

    private long Steps => options.Scaled(load.Operations / load.OperationsPerStep);

    public async Task RunAsync(CancellationToken stop)
    {
        report.Begin($"{load.Name}, {(beside ? "beside other rows" : "alone")}");
        string? failure = await EnduranceCluster.RunAsync(options.Program, [], AgeAsync, stop);
        if (failure is not null)
        {
            report.Fail(failure);
        }

        // Young comes second: until its code is compiled, the client is slower, and the stores batch less.
        while (_old.Samples.Count > 1 && _young.Count < options.YoungClusters)
        {
            var young = new Measurement(load, beside, options, report);
            Task BeginAsync(EnduranceCluster cluster) => young.RunAsync(cluster, YoungStepsPerLane * options.Lanes);
            if (await EnduranceCluster.RunAsync(options.Program, [], BeginAsync, stop) is { } cause)
            {
                report.Fail($"on a young cluster, {cause}");
                break;
            }

            _young.Add(young);
        }

        if (_young.Count > 0)
        {
            CompareWithYoung();
            await CompareWithBaselineAsync(stop);
        }
    }

    private async Task AgeAsync(EnduranceCluster cluster)
    {
        await _old.RunAsync(cluster, Steps);
        Sample total = _old.Total;
        report.Say($"{total.Operations} operations in {total.Seconds:F0} s, {total.BytesPerOperation:F0} B each");
        if (total.Operations < Steps * load.OperationsPerStep)
        {
            report.Fail($"stopped at the time limit, before {Steps * load.OperationsPerStep} operations");
        }

        await _old.VerifyAsync(cluster.Stop);
        report.Figure("peak memory, MiB", cluster.PeakMebibytes, EnduranceCluster.BudgetMebibytes);
        var clock = Stopwatch.StartNew();
        await cluster.RestartAsync(cluster.Stores);
        double seconds = clock.Elapsed.TotalSeconds;
        await _old.VerifyAsync(cluster.Stop);
        report.Figure(
            "peak memory of a start after kill -9, MiB", cluster.PeakMebibytes, EnduranceCluster.BudgetMebibytes,
            $"ready in {seconds:F1} s");
    }

    private void CompareWithYoung()
    {
        double Young(Func<Measurement, double> figure) => Trends.Percentile(_young.Select(figure), 50);
        void Compare(string name, Func<Measurement, double> figure) => Ratio(name, figure(_old), Young(figure), null);
        void CompareLatency(string name, Func<Measurement, IEnumerable<double>> times, int percent, double? bound) =>
            Ratio(
                $"p{percent} ms of another region's {name}", Trends.Percentile(times(_old), percent),
                Trends.Percentile(_young.SelectMany(times), percent), bound);

        report.Say($"young: {_young.Count} clusters, {_young.Sum(static run => run.ScansMs.Count)} timed scans");
        Ratio(
            $"CPU µs per operation, worst {Measurement.WindowSeconds} s",
            Trends.WorstWindow(_old.Samples, Measurement.WindowSeconds).CpuPerOperation,
            Young(static run => run.Total.CpuPerOperation), CpuRatioMax);
        CompareLatency("gets", static run => run.GetsMs, 90, LatencyRatioMax);
        CompareLatency("scans", static run => run.ScansMs, 90, LatencyRatioMax);
        CompareLatency("gets", static run => run.GetsMs, 99, bound: null);
        CompareLatency("scans", static run => run.ScansMs, 99, bound: null);
        Compare("written bytes per operation", static run => run.Total.BytesPerOperation);
        Compare("memory MiB", static run => run.Sizes.Memory);
        Compare("disk MiB", static run => run.Sizes.Disk);
        report.Say($"tables: {_old.Sizes.Tables:F1} MiB old, {Young(static run => run.Sizes.Tables):F1} MiB young");
    }

    private void Ratio(string name, double old, double young, double? bound) =>
        report.Figure($"{name}, old / young", old / young, load.HasTimeBounds ? bound : null, $"{old:F1} / {young:F1}");

    private async Task CompareWithBaselineAsync(CancellationToken stop)
    {
        if (options.Baseline is not { } program)
        {
            return;
        }

        report.Say($"baseline {program}");
        var baseline = new Measurement(load, beside, options, report);
        string? failure = await EnduranceCluster.RunAsync(
            program, [], cluster => baseline.RunAsync(cluster, Steps), stop);
        if (baseline.Samples.Count < 2)
        {
            report.Fail($"the baseline did not run: {failure}");
            return;
        }

        Sample total = baseline.Total;
        report.Say($"baseline: {total.Operations} operations, {total.BytesPerOperation:F0} B each. {failure}");
        report.Figure(
            "written bytes / baseline", Trends.WrittenRatio(_old.Samples, baseline.Samples),
            beside ? WrittenRatioMax : null,
            $"{_old.Total.BytesPerOperation / total.BytesPerOperation:F2} per operation of the whole runs");
    }
}
