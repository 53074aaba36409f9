using System.Diagnostics;
using Kv.Ctl.Playground;

namespace Kv.Bench.Endurance;

/// <summary>Runs all loads at a modest pace, and checks that no store grows during the second half.</summary>
internal sealed class TogetherScenario(EnduranceCluster cluster, EnduranceOptions options, Report report)
{
    private const double GrowthMax = 1.1;
    private const int SamplesPerMinute = 30;

    private static readonly TimeSpan StepTime = TimeSpan.FromMilliseconds(200);

    private static readonly (string Name, Func<LocalStoreProcess, double> Read)[] Gauges =
    [
        ("memory MiB", StoreMeter.ResidentMebibytes), ("disk MiB", StoreMeter.DiskMebibytes),
        ("threads", StoreMeter.Threads), ("handles", StoreMeter.Handles),
    ];

    /// <summary>Each sample has a value for each gauge and store.</summary>
    private readonly List<double[][]> _samples = [];
    private readonly OtherRows _others = new(cluster.Client);
    private volatile bool _isOver;
    private long _steps;

    /// <summary>By default, the raft log and the deletes that are kept for watchers fill for the whole run.</summary>
    public static string[] Settings =>
        [$"log.segmentBytes={4 << 20}", $"log.bytesTarget={16 << 20}", "watch.keepMs=300000"];

    public async Task RunAsync()
    {
        await _others.FillAsync(cluster.Stop);

        // A view that stays open keeps deleted data by design.
        Task[] tasks = [SampleAsync(), .. AgingLoad.All.Where(static load => !load.HasView).Select(PaceAsync)];
        await Task.WhenAny(tasks);
        _isOver = true;
        await Task.WhenAll(tasks);
        for (int gauge = 0; gauge < Gauges.Length; gauge++)
        {
            double growth = Enumerable.Range(0, cluster.Stores.Count)
                .Max(store => Trends.Growth([.. _samples.Select(sample => sample[gauge][store])]));
            report.Figure($"growth of {Gauges[gauge].Name} in the second half", growth, GrowthMax);
        }
    }

    private async Task PaceAsync(AgingLoad load)
    {
        ILane lane = load.Lane(cluster.Client, 0);
        await lane.FillAsync(cluster.Stop);
        using var timer = new PeriodicTimer(StepTime);
        long steps = 0;
        while (!_isOver && await timer.WaitForNextTickAsync(cluster.Stop))
        {
            await lane.StepAsync(steps++, cluster.Stop);
            await _others.OnStepAsync(cluster.Stop);
            Interlocked.Increment(ref _steps);
        }

        await lane.VerifyAsync(steps, cluster.Stop);
    }

    private async Task SampleAsync()
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMinutes(1) / SamplesPerMinute);
        for (int minute = 1; minute <= options.Minutes && !_isOver; minute++)
        {
            var clock = Stopwatch.StartNew();
            double before = cluster.Stores.Sum(StoreMeter.CpuMicroseconds);
            for (int i = 0; i < SamplesPerMinute && !_isOver && await timer.WaitForNextTickAsync(cluster.Stop); i++)
            {
                _samples.Add([.. Gauges.Select(gauge => cluster.Stores.Select(gauge.Read).ToArray())]);
            }

            double cores = (cluster.Stores.Sum(StoreMeter.CpuMicroseconds) - before) / clock.Elapsed.TotalMicroseconds;
            string sizes =
                string.Join(", ", Gauges.Select(gauge => $"{gauge.Name} {cluster.Stores.Max(gauge.Read):F0}"));
            report.Say($"  {minute} min: {Interlocked.Read(ref _steps)} steps, {cores:F2} cores, {sizes}");
        }
    }
}
