using System.Diagnostics;
using Kv.Client;

namespace Kv.Bench.Endurance;

/// <summary>Runs one load on one cluster, and samples it. The samples remain when the run fails.</summary>
internal sealed class Measurement(AgingLoad load, bool beside, EnduranceOptions options, Report report)
{
    public const int WindowSeconds = 10;

    private const int SampleMs = 500;

    private readonly Stopwatch _clock = new();
    private readonly long[] _stepsOfLanes = new long[options.Lanes];
    private ILane[] _lanes = [];
    private long _stepsLeft;
    private long _operations;

    public List<Sample> Samples { get; } = [];

    public Sample Total => Samples[^1].Since(Samples[0]);

    public IReadOnlyList<double> GetsMs { get; private set; } = [];

    public IReadOnlyList<double> ScansMs { get; private set; } = [];

    /// <summary>In MiB, of the largest store at the last sample.</summary>
    public (double Memory, double Disk, double Tables) Sizes { get; private set; }

    /// <summary>Runs so many steps over all lanes, or until the time limit.</summary>
    public async Task RunAsync(EnduranceCluster cluster, long steps)
    {
        CancellationToken stop = cluster.Stop;
        await using KvClient separate = await cluster.ConnectAsync();
        var bystander = new Bystander(separate);
        (GetsMs, ScansMs) = (bystander.GetsMs, bystander.ScansMs);
        OtherRows? others = beside ? new OtherRows(cluster.Client) : null;
        await (others?.FillAsync(stop) ?? Task.CompletedTask);
        _lanes = [.. Enumerable.Range(0, options.Lanes).Select(number => load.Lane(cluster.Client, number))];
        await Task.WhenAll(_lanes.Select(lane => lane.FillAsync(stop)));
        await bystander.FillAsync(stop);
        await using KvView? view =
            load.HasView ? await cluster.Client.OpenViewAsync(KvRange.Prefix(AgingLoad.Prefix), stop) : null;
        List<(string, ulong)> viewed = await ReadAsync(view, stop);
        await SettleAsync(cluster);

        _stepsLeft = steps;
        _clock.Start();
        AddSample(cluster);
        Task running = Task.WhenAll(_lanes.Select((_, number) => RunLaneAsync(number, others, stop)));
        await Task.WhenAll(running, bystander.ReadAsync(running, stop), SampleAsync(cluster, running));
        Rows.Require(viewed.SequenceEqual(await ReadAsync(view, stop)), "the rows of an open view have changed");
    }

    public Task VerifyAsync(CancellationToken stop) =>
        Task.WhenAll(_lanes.Select((lane, number) => lane.VerifyAsync(_stepsOfLanes[number], stop)));

    private static async Task<List<(string, ulong)>> ReadAsync(KvView? view, CancellationToken stop) => view is null
        ? []
        : await view.ScanAsync(stop).Select(static row => (row.KeyText, row.Revision)).ToListAsync(stop);

    /// <summary>Waits for the flushes that the fill has caused, which would make a young store look costly.</summary>
    private static async Task SettleAsync(EnduranceCluster cluster)
    {
        const int LookMs = 100;
        const int LooksMax = 50;
        const double IdleMicroseconds = 5_000;
        double used = double.MaxValue;
        for (int look = 0; look < LooksMax && used > IdleMicroseconds; look++)
        {
            double before = cluster.Stores.Sum(StoreMeter.CpuMicroseconds);
            await Task.Delay(LookMs, cluster.Stop);
            used = cluster.Stores.Sum(StoreMeter.CpuMicroseconds) - before;
        }
    }

    private async Task RunLaneAsync(int number, OtherRows? others, CancellationToken stop)
    {
        while (_clock.Elapsed.TotalSeconds < options.LimitSeconds && Interlocked.Decrement(ref _stepsLeft) >= 0)
        {
            await _lanes[number].StepAsync(_stepsOfLanes[number]++, stop);
            await (others?.OnStepAsync(stop) ?? Task.CompletedTask);
            Interlocked.Add(ref _operations, load.OperationsPerStep);
        }
    }

    private async Task SampleAsync(EnduranceCluster cluster, Task running)
    {
        Sample printed = Samples[0];
        for (bool isLast = false; !isLast;)
        {
            isLast = await Task.WhenAny(running, Task.Delay(SampleMs, cluster.Stop)) == running;
            cluster.Stop.ThrowIfCancellationRequested();
            AddSample(cluster);
            if (Samples[^1].Since(printed) is { Seconds: >= WindowSeconds } span)
            {
                printed = Samples[^1];
                FormattableString cost = $"{span.CpuPerOperation:F0} µs and {span.BytesPerOperation:F0} B each";
                report.Say($"  {printed.Seconds:F0} s: {printed.Operations} operations, {cost}, {Sizes.Memory:F0} MiB");
            }
        }
    }

    private void AddSample(EnduranceCluster cluster)
    {
        var sample = new Sample(
            _clock.Elapsed.TotalSeconds, Interlocked.Read(ref _operations),
            cluster.Stores.Sum(StoreMeter.CpuMicroseconds), cluster.Stores.Sum(StoreMeter.WrittenBytes));

        // The sums lack a store that has just ended.
        if (Samples.Count == 0 || cluster.Stores.All(static store => store.IsRunning))
        {
            Samples.Add(sample);
            Sizes = (
                cluster.Stores.Max(StoreMeter.ResidentMebibytes), cluster.Stores.Max(StoreMeter.DiskMebibytes),
                cluster.Stores.Max(StoreMeter.TableMebibytes));
        }
    }
}
