using System.Collections.Concurrent;
using System.Diagnostics;
using Kv.Client;

namespace Kv.Cluster.Tests.Transactions;

/// <summary>32 callers and a reader on few keys in four regions; two candidates for one leadership.</summary>
[Soak]
public sealed class ContentionTests(ITestOutputHelper output)
{
    private const int Callers = 32;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task EveryCaller_GetsItsTurn()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        await using KvClient client = await cluster.ConnectAsync(TimeSpan.FromSeconds(10));
        var time = TimeSpan.FromSeconds(TestVariables.Number("KV_TEST_CONTENTION", 10));

        // The first runs only compile the code.
        await RunAsync(client, 100, reads: false, TimeSpan.FromSeconds(8));
        await RunAsync(client, 100, reads: true, TimeSpan.FromSeconds(8));
        var missed = new List<string>();
        foreach ((int keys, bool reads) in ((int[])[2, 10, 100]).SelectMany(
            keys => new[] { (keys, false), (keys, true) }))
        {
            (double[] commits, double[] gets) = await RunAsync(client, keys, reads, time);
            (double median, double slowest, double get) =
                (commits[commits.Length / 2], commits[^1], gets[gets.Length * 99 / 100]);
            string line = $"{keys} keys, {(reads ? "read and put" : "add")}: {commits.Length / time.TotalSeconds:0} "
                + $"commits/s, median {median:0.0} ms, slowest {slowest / median:0.0} times that, get at p99 "
                + $"{get / median:0.0} times";
            output.WriteLine(line);
            missed.AddRange(slowest > 10 * median || get > 2 * median ? [line] : []);
        }

        Assert.Empty(missed);
    }

    [Fact]
    public async Task Election_WithoutAQuorumForAMinute_GoesOnWithOneLeader()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        await using KvClient one = await cluster.ConnectAsync(TimeSpan.FromSeconds(10));
        await using KvClient two = await cluster.ConnectAsync(TimeSpan.FromSeconds(10));
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(Token);
        int leading = 0;
        Task[] hosts =
        [
            .. new[] { one, two }.Select(client => client.LeadAsync(
                "leader",
                async (_, leads) =>
                {
                    Assert.Equal(1, Interlocked.Increment(ref leading));
                    await Task.Delay(Timeout.Infinite, leads).ConfigureAwait(
                        ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
                    Interlocked.Decrement(ref leading);
                },
                stop.Token)),
        ];
        await Wait.UntilAsync(() => Volatile.Read(ref leading) == 1);

        await Task.WhenAll(cluster.KillAsync(0), cluster.KillAsync(1));
        await Task.Delay(TimeSpan.FromMinutes(1), Token);
        Assert.Equal(0, Volatile.Read(ref leading));
        cluster.Start(0);
        await Wait.UntilAsync(() => Volatile.Read(ref leading) == 1 || hosts.Any(static host => host.IsCompleted));
        await Task.Delay(TimeSpan.FromSeconds(15), Token);

        Assert.Equal((1, 0), (Volatile.Read(ref leading), hosts.Count(static host => host.IsCompleted)));
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Task.WhenAll(hosts));
    }

    private static byte[] Key(int index, int keys) => [(byte)(index * 256 / keys), (byte)keys];

    private static async Task<(double[] Commits, double[] Gets)> RunAsync(
        KvClient client, int keys, bool reads, TimeSpan time)
    {
        int seed = (int)TestVariables.Seed();
        var watch = Stopwatch.StartNew();
        ConcurrentBag<double> commits = [];
        ConcurrentBag<double> gets = [];
        await Task.WhenAll(Enumerable.Range(0, Callers + 1).Select(async caller =>
        {
            var random = new Random(seed + caller);
            while (watch.Elapsed is var start && start < time)
            {
                int from = random.Next(keys);
                int to = (from + random.Next(1, keys)) % keys;
                await (caller == Callers
                    ? client.GetAsync(Key(from, keys), Token).AsTask()
                    : client.TransactAsync(tx => MoveAsync(tx, Key(from, keys), Key(to, keys), reads), Token));
                (caller == Callers ? gets : commits).Add((watch.Elapsed - start).TotalMilliseconds);
                await Task.Delay(caller == Callers ? 10 : 0, Token);
            }
        }));
        return ([.. commits.Order()], [.. gets.Order()]);
    }

    private static async Task MoveAsync(KvTransaction tx, byte[] from, byte[] to, bool reads)
    {
        foreach ((byte[] key, int by) in new[] { (from, -1), (to, 1) })
        {
            if (reads)
            {
                tx.PutJson(key, await tx.GetJsonAsync<long>(key) + by);
            }
            else
            {
                tx.Add(key, by);
            }
        }
    }
}
