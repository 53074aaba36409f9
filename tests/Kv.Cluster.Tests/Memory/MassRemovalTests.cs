using System.Diagnostics;
using System.Security.Cryptography;
using Kv.Client;
using Kv.Client.Admin;

namespace Kv.Cluster.Tests.Memory;

/// <summary>Scans, disk space and estimates recover by themselves after most keys have gone.</summary>
[Soak]
public sealed class MassRemovalTests(ITestOutputHelper output)
{
    private const int KeptEvery = 50;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task WithinFiveMinutes_ScansAreFastAndTheSpaceIsBack(bool byExpiry)
    {
        int keys = TestVariables.Number("KV_TEST_REMOVED_KEYS", 5_000_000) / (byExpiry ? 5 : 1);
        await using TestCluster cluster = await TestCluster.StartAsync(stores: 1, regions: 1);
        await using KvClient client = await cluster.ConnectAsync();
        DateTime end = DateTime.UtcNow.AddSeconds(20 + (keys / 20_000));

        // The keys that stay are the last ones, so that a scan from the start meets all the others first.
        int removed = keys - (keys / KeptEvery);
        await ForEachAsync(keys, async i =>
        {
            var options = new PutOptions { TimeToLive = byExpiry && i < removed ? end - DateTime.UtcNow : null };
            await client.PutAsync(Key(i), RandomNumberGenerator.GetBytes(100), options, Token);
        });
        (double scanMs, long bytes, ulong listed) before = await MeasureAsync(cluster, client);
        await (byExpiry
            ? Task.Delay(end - DateTime.UtcNow, Token)
            : ForEachAsync(removed, async i => await client.DeleteAsync(Key(i), Token)));

        for (var watch = Stopwatch.StartNew(); ;)
        {
            await Task.Delay(20_000, Token);
            (double scanMs, long bytes, ulong listed) now = await MeasureAsync(cluster, client, before.bytes / 5);
            output.WriteLine($"after {watch.Elapsed.TotalSeconds:0} s, (scan ms, bytes, keys): {before} to {now}");
            if (now.scanMs <= 2 * before.scanMs && now.listed <= 2UL * (ulong)(keys - removed))
            {
                return;
            }

            Assert.InRange(watch.Elapsed.TotalSeconds, 0, 280);
        }
    }

    private static byte[] Key(int i) => System.Text.Encoding.ASCII.GetBytes($"key{i:D10}");

    private static Task ForEachAsync(int count, Func<int, Task> action) => Parallel.ForAsync(
        0,
        count,
        new ParallelOptions { MaxDegreeOfParallelism = 2_000, CancellationToken = Token },
        async (i, _) => await action(i));

    /// <summary>Scans would wake the regions, so they wait until the engine is smaller than the bound.</summary>
    private static async Task<(double, long, ulong)> MeasureAsync(
        TestCluster cluster, KvClient client, long whenBelow = long.MaxValue)
    {
        long bytes = new DirectoryInfo(Path.Combine(cluster.Stores[0].DataFolder, "engine")).EnumerateFiles()
            .Sum(static file => file.Exists ? file.Length : 0);
        var times = new List<double>();
        while (bytes < whenBelow && times.Count < 201)
        {
            var watch = Stopwatch.StartNew();
            Assert.Equal(10, await client.ScanAsync(new ScanOptions { Limit = 10 }, Token).CountAsync(Token));
            times.Add(watch.Elapsed.TotalMilliseconds);
        }

        await using var admin = new KvAdmin(cluster.Seeds, TimeSpan.FromMinutes(1));
        ulong listed = (await admin.RegionsAsync(Token)).Aggregate(0UL, static (sum, region) => sum + region.Keys);
        return (times.Count == 0 ? double.NaN : times.Order().ElementAt(times.Count / 2), bytes, listed);
    }
}
