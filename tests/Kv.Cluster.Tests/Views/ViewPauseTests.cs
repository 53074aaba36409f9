using System.Diagnostics;
using System.Globalization;
using Kv.Client;
using Kv.Ctl.Playground;

namespace Kv.Cluster.Tests.Views;

/// <summary>How long writers wait while a view opens (<c>eng/soak.sh views</c>).</summary>
[Soak]
public sealed class ViewPauseTests(ITestOutputHelper output)
{
    private const int Views = 20;
    private const int Writers = 16;

    private static readonly HttpClient Http = new() { Timeout = TimeSpan.FromSeconds(10) };

    private static int Regions => TestVariables.Number("KV_TEST_VIEWS", 12);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Writers_WaitOnlyWhileAViewOpens()
    {
        await using var cluster = TestCluster.Prepare(stores: 3);
        cluster.Cluster.Start();
        await cluster.Cluster.FoundAsync(
            Enumerable.Range(1, Regions - 1).Select(static i => (ReadOnlyMemory<byte>)KeyOf(i)),
            TimeSpan.FromSeconds(120), Token);
        await cluster.WaitReadyAsync();
        await using KvClient client = await cluster.ConnectAsync();
        var waits = new List<double>();
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(Token);
        Task[] writing =
            [.. Enumerable.Range(0, Writers).Select(writer => WriteAsync(client, writer, waits, stop.Token))];
        await Task.Delay(2_000, Token);
        double quiet = Longest(waits);
        long before = await PausedMsAsync(cluster);
        var openings = new List<double>();
        var longest = new List<double>();
        for (int i = 0; i < Views; i++)
        {
            Longest(waits);
            long begun = Stopwatch.GetTimestamp();
            await using (KvView view = await client.OpenViewAsync(KvRange.All, cancellationToken: Token))
            {
                openings.Add(Stopwatch.GetElapsedTime(begun).TotalMilliseconds);
                Assert.Equal(Regions, view.Regions.Count);
            }

            await Task.Delay(100, Token);
            longest.Add(Longest(waits));
        }

        await Task.Delay(200, Token);
        double paused = (await PausedMsAsync(cluster) - before) / (double)(Regions * Views);
        await stop.CancelAsync();
        await Task.WhenAll(writing);
        output.WriteLine(string.Create(
            CultureInfo.InvariantCulture,
            $"{Regions} regions, {Views} views: a region took no writes for {paused:0.0} ms on average; opening took "
            + $"{Median(openings):0} ms, at most {openings.Max():0}; the slowest of all writes meanwhile "
            + $"{Median(longest):0} ms, at most {longest.Max():0}, and {quiet:0} in two seconds before"));

        Assert.True(paused < 500, $"a region stood still for {paused} ms");
    }

    private static byte[] KeyOf(int region) =>
        [(byte)(region * 65_536L / Regions >> 8), (byte)(region * 65_536L / Regions)];

    private static async Task WriteAsync(KvClient client, int writer, List<double> waits, CancellationToken stop)
    {
        for (int i = writer; !stop.IsCancellationRequested; i += Writers)
        {
            long begun = Stopwatch.GetTimestamp();
            await client.PutAsync(KeyOf(i * 7 % Regions), new byte[100], Token);
            lock (waits)
            {
                waits.Add(Stopwatch.GetElapsedTime(begun).TotalMilliseconds);
            }
        }
    }

    private static double Longest(List<double> waits)
    {
        lock (waits)
        {
            double longest = waits.Count == 0 ? 0 : waits.Max();
            waits.Clear();
            return longest;
        }
    }

    private static double Median(List<double> values) => values.Order().ElementAt(values.Count / 2);

    private static async Task<long> PausedMsAsync(TestCluster cluster)
    {
        long all = 0;
        foreach (LocalStoreProcess store in cluster.Stores)
        {
            string text = await Http.GetStringAsync(new Uri($"http://{store.Addresses.Http}/metrics"), Token);
            string line = text.Split('\n').First(
                static line => line.StartsWith("kv_views_pause_ms_total ", StringComparison.Ordinal));
            all += long.Parse(line.Split(' ')[1], CultureInfo.InvariantCulture);
        }

        return all;
    }
}
