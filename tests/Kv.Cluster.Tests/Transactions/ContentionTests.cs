using System.Collections.Concurrent;
using System.Diagnostics;
using Kv.Client;

namespace Kv.Cluster.Tests.Transactions;

/// <summary>32 callers and a reader on few keys in four regions; two candidates for one leadership.</summary>
[Soak]
public sealed class ContentionTests(ITestOutputHelper output)
{
    private const int Callers = 32;

    /// <summary>On many keys the median commit waits for nobody, so it is no measure for one that does.</summary>
    private const double MedianMsMin = 25;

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
            double measure = Math.Max(median, MedianMsMin);
            missed.AddRange(slowest > 10 * measure || get > 2 * measure ? [line] : []);
        }

        Assert.Empty(missed);
    }

    /// <summary>A scanner counts the rows and writes the count; an inserter puts or deletes a row.</summary>
    [Theory]
    [InlineData(1, 64)]
    [InlineData(64, 1)]
    public async Task ScannersAndInserters_AllGetTheirTurn(int scanners, int inserters)
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        await using KvClient client = await cluster.ConnectAsync(TimeSpan.FromSeconds(10));
        var time = TimeSpan.FromSeconds(TestVariables.Number("KV_TEST_CONTENTION", 10));
        var range = new KvRange((byte[])[0x30], (byte[])[0x50]);

        double[][] took = await Task.WhenAll(
            TimeAsync(scanners, time, (caller, _) => client.TransactAsync(
                async tx => tx.PutJson((byte[])[0xF0, (byte)caller], (await tx.ScanAsync(range)).Count), Token)),
            TimeAsync(inserters, time, async (caller, round) =>
            {
                byte[] key = [(byte)(0x30 + ((caller + (round / 2)) % 32)), (byte)caller];
                await (round % 2 == 0 ? client.PutAsync(key, key, Token) : client.DeleteAsync(key, Token));
            }));

        foreach ((string name, double[] ms) in ((string[])[$"{scanners} scanners", $"{inserters} inserters"]).Zip(took))
        {
            double rate = ms.Length / time.TotalSeconds;
            output.WriteLine($"{name}: {rate:0}/s, median {ms[ms.Length / 2]:0.0} ms, slowest {ms[^1]:0} ms");
        }

        Assert.All(took, static ms => Assert.InRange(ms[^1], 0, 2_000));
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

    /// <summary>The sorted milliseconds of all calls. Each gets its caller's number and its own.</summary>
    private static async Task<double[]> TimeAsync(int callers, TimeSpan time, Func<int, int, Task> call)
    {
        var watch = Stopwatch.StartNew();
        ConcurrentBag<double> took = [];
        await Task.WhenAll(Enumerable.Range(0, callers).Select(async caller =>
        {
            for (int round = 0; watch.Elapsed is var start && start < time; round++)
            {
                await call(caller, round);
                took.Add((watch.Elapsed - start).TotalMilliseconds);
            }
        }));
        return [.. took.Order()];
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
