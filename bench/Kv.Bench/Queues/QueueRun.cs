using System.Runtime.InteropServices;
using Kv.Client;
using Kv.Ctl.Playground;

namespace Kv.Bench.Queues;

/// <summary>
/// Judges the speeds of a work queue by ratios, on three stores with default settings. A machine's speed drifts, so
/// both sides of a ratio take turns. The new queues that an old one is compared with are in a second cluster.
/// </summary>
internal sealed class QueueRun(QueueLoads loads, QueueLoads young, int many)
{
    private const int Turns = 9;

    /// <summary>The ratio of one turn varies by a quarter, so a bound that is close to 1 needs more of them.</summary>
    private const int AgingTurns = 31;

    private const int TurnJobs = 10_000;

    private bool _hasMissed;
    private int _newQueues;

    /// <summary>Returns 1 if a ratio misses its bound.</summary>
    public static Task<int> RunAsync(int many) =>
        WithClusterAsync(one => WithClusterAsync(other => new QueueRun(one, other, many).MeasureAsync()));

    private static async Task<int> WithClusterAsync(Func<QueueLoads, Task<int>> measure)
    {
        TimeSpan patience = TimeSpan.FromMinutes(1);
        string server = KvServerProgram.Find(
            AppContext.BaseDirectory, Environment.GetEnvironmentVariable(KvServerProgram.Variable));
        string directory = Directory.CreateTempSubdirectory("kvbench-").FullName;
        LocalCluster cluster = LocalCluster.Open(directory, storeCount: 3, server, ["--log-level", "warn"]);
        using PosixSignalRegistration terminated = PosixSignalRegistration.Create(PosixSignal.SIGTERM, EndStores);
        using PosixSignalRegistration interrupted = PosixSignalRegistration.Create(PosixSignal.SIGINT, EndStores);
        try
        {
            cluster.Start();
            await cluster.FoundAsync(["q"u8.ToArray()], patience, CancellationToken.None);
            await cluster.WaitReadyAsync(patience, CancellationToken.None);
            var options = new KvClientOptions { Seeds = cluster.Seeds, OperationTimeout = patience };
            await using var kv = new KvClient(options);
            return await measure(new QueueLoads(kv));
        }
        finally
        {
            await Task.WhenAll(cluster.Stores.Select(static store => store.KillAsync(CancellationToken.None)));
            cluster.Dispose();
            Directory.Delete(directory, recursive: true);
        }

        void EndStores(PosixSignalContext _) => cluster.Stores.ToList().ForEach(static store => store.Terminate());
    }

    private static async Task<double> EmptyJobsAsync(QueueLoads cluster, string queue, int workers = 1)
    {
        await cluster.EnqueueAsync(queue, TurnJobs);
        return await cluster.WorkAsync(queue, TurnJobs, workers, QueueLoads.Callers / workers, jobMs: 0);
    }

    private async Task<int> MeasureAsync()
    {
        await loads.PassAsync("queue/warm-up", 2 * TurnJobs);

        // The idle worker uses the second cluster. In the first, the warm-up may split a region. The merge that follows
        // raises the region's revision, which would count as writes.
        (double startMs, double putMs, long writes) = await young.IdleAsync("queue/idle");
        Judge("an idle worker starts a job ÷ a put, ms", startMs, putMs, most: 5);
        Judge("writes of an idle worker", writes, 1, most: 0);
        Judge("jobs of 100 ms, 16 workers ÷ one", await SlowJobsAsync(16), await SlowJobsAsync(1), least: 12);
        await CompareAsync("empty jobs ÷ puts", () => EmptyJobsAsync(loads, "queue/old"), PutsAsync, 0.1);
        await CompareAsync("the same in 8 workers", () => EmptyJobsAsync(loads, "queue/old", 8), PutsAsync, 0.1);
        await CompareAsync("beside their producers", () => loads.PassAsync("queue/old", TurnJobs), PutsAsync, 0.1);
        await loads.EnqueueAsync("queue/old", many);
        await CompareWithNewAsync($"{many} waiting ÷ new");
        int left = await loads.CountAsync("queue/old");
        double rate = await loads.WorkAsync("queue/old", left, workers: 1, QueueLoads.Callers, jobMs: 0);
        Console.WriteLine(FormattableString.Invariant($"these were done at {rate:F0} per second"));
        await CompareWithNewAsync($"after {many} ÷ new");
        return _hasMissed ? 1 : 0;
    }

    private Task<double> PutsAsync() => loads.PutAsync(2 * TurnJobs);

    private Task<double> NewQueueAsync() => EmptyJobsAsync(young, $"queue/new{_newQueues++}");

    private async Task<double> SlowJobsAsync(int workers)
    {
        await loads.EnqueueAsync("queue/slow", 50 * workers);
        return await loads.WorkAsync("queue/slow", 50 * workers, workers, concurrency: 1, jobMs: 100);
    }

    private Task CompareWithNewAsync(string name) =>
        CompareAsync(name, () => EmptyJobsAsync(loads, "queue/old"), NewQueueAsync, least: 0.8, AgingTurns);

    /// <summary>Judges the turn with the median ratio.</summary>
    private async Task CompareAsync(
        string name, Func<Task<double>> measure, Func<Task<double>> basis, double least, int turnCount = Turns)
    {
        var turns = new List<(double Figure, double Basis)>();
        while (turns.Count < turnCount)
        {
            turns.Add((await measure(), await basis()));
        }

        (double figure, double other) = turns.OrderBy(static turn => turn.Figure / turn.Basis).ElementAt(turnCount / 2);
        Judge(name, figure, other, least);
        Console.WriteLine("  its turns: " + string.Join(
            ' ', turns.Select(static turn => FormattableString.Invariant($"{turn.Figure / turn.Basis:F2}"))));
    }

    private void Judge(string name, double figure, double basis, double least = 0, double most = double.MaxValue)
    {
        double ratio = figure / basis;
        bool holds = ratio >= least && ratio <= most;
        _hasMissed |= !holds;
        Console.WriteLine(FormattableString.Invariant(
            $"{name,-42}{figure,10:F2} ÷{basis,10:F2} ={ratio,6:F2}  {(holds ? "" : "MISSED")}"));
    }
}
