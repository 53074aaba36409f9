using System.Diagnostics;
using Kv.Base;
using Kv.Bench.Loads;
using Kv.Bench.Results;

namespace Kv.Bench;

/// <summary>One measured run: a fixed number of loops, each with one operation under way.</summary>
internal sealed class LoadRun(
    string target, int stores, Workload workload, ProcessMeter processes, MetricMeter syncs, MetricMeter allocations)
{
    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(5);

    /// <summary>Runs without measuring first, so that compilers and caches are warm, then measures.</summary>
    public async Task<LoadResult> RunAsync(LoadKind kind, int concurrency, TimeSpan duration)
    {
        await RunLoopsAsync(kind, concurrency, firstSeed: 1_000_001, new RateOverTime(WarmUp));
        double cpu = processes.CpuMicroseconds();
        double sync = await syncs.CountAsync();
        double allocated = await allocations.CountAsync();
        double disk = ProcessMeter.DiskBytes();
        long written = workload.WrittenBytes;
        var clock = Stopwatch.StartNew();
        var rates = new RateOverTime(duration);
        List<double>[] latencies = await RunLoopsAsync(kind, concurrency, firstSeed: 1, rates);
        double seconds = clock.Elapsed.TotalSeconds;
        double cpuUsed = processes.CpuMicroseconds() - cpu;
        double diskBytes = ProcessMeter.DiskBytes() - disk;
        double syncsMade = await syncs.CountAsync() - sync;
        double allocatedBytes = await allocations.CountAsync() - allocated;
        written = workload.WrittenBytes - written;
        if (kind == LoadKind.Lock)
        {
            int[] turns = [.. latencies.Select(static caller => caller.Count)];
            Console.WriteLine($"# each caller had {turns.Min()} to {turns.Max()} turns");
        }

        double[] all = [.. latencies.SelectMany(list => list)];
        Array.Sort(all);
        return new LoadResult(
            target, kind, concurrency, all.Length, seconds, At(all, 0.5), At(all, 0.99), At(all, 0.999),
            cpuUsed / all.Length, processes.ResidentMegabytes(), syncsMade / all.Length, diskBytes / all.Length,
            allocatedBytes / all.Length, written == 0 ? double.NaN : diskBytes / stores / written,
            rates.PerSecond());
    }

    private static double At(double[] sorted, double share) =>
        sorted[Math.Min(sorted.Length - 1, (int)(sorted.Length * share))];

    private Task<List<double>[]> RunLoopsAsync(LoadKind kind, int concurrency, ulong firstSeed, RateOverTime rates)
    {
        var clock = Stopwatch.StartNew();
        return Task.WhenAll(Enumerable.Range(0, concurrency).Select(async i =>
        {
            var random = new DeterministicRandom((firstSeed + (ulong)i) * 7919);
            var latencies = new List<double>(65_536);
            await Task.Yield();
            while (clock.Elapsed is var began && began < rates.Duration)
            {
                await workload.StepAsync(kind, random);
                TimeSpan ended = clock.Elapsed;
                latencies.Add((ended - began).TotalMilliseconds);
                rates.Count(ended);
            }

            return latencies;
        }));
    }
}
