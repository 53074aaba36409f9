using System.Diagnostics;
using System.Net;
using Kv.Client;
using Kv.Client.Admin;
using Kv.Cluster.Tests.Pauses;
using Kv.Protocol.V1;

namespace Kv.Cluster.Tests.Networks;

/// <summary>Packet filters between real stores: how long writes pause, and what cluster check says.</summary>
[Soak]
public sealed class PartitionTests(ITestOutputHelper output) : IDisposable
{
    private const int Regions = 6;

    private static readonly TimeSpan FaultTime = TimeSpan.FromSeconds(12);

    private static readonly TimeSpan ReconnectTime = TimeSpan.FromSeconds(6);

    private readonly StoreNetwork _network = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _network.Dispose();

    [Fact]
    public async Task EachFault_PausesWritesBriefly_AndIsNamedUntilItHeals()
    {
        await _network.StartAsync();
        await using var admin = new KvAdmin(StoreNetwork.Seeds, TimeSpan.FromMinutes(1));
        await admin.InitAsync(
            new InitRequest
            {
                Founders = { StoreNetwork.Stores.Select(static store => $"{StoreNetwork.Address(store)}:7401") },
                InitialSplitKeys =
                {
                    Enumerable.Range(1, Regions - 1)
                        .Select(static i => Google.Protobuf.ByteString.CopyFrom((byte)(i * 256 / Regions))),
                },
            },
            Token);
        await using KvClient client = await KvClient.ConnectAsync(
            new KvClientOptions { Seeds = StoreNetwork.Seeds, OperationTimeout = TimeSpan.FromMinutes(1) }, Token);
        var load = new PauseLoad(client, Regions, writersPerRegion: 1);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(Token);
        Task writing = load.RunAsync(stop.Token);
        await SecondsUntilAsync(static check => check.ExitCode == 0);
        await RequireAnyHostNameAsync();

        var missed = new List<string>();
        foreach (Fault fault in Faults())
        {
            var rounds = new List<(long PauseMs, double Named, double Quiet)>();
            for (int round = 0; round < TestVariables.Number("KV_TEST_PARTITIONS", 5); round++)
            {
                rounds.Add(await RunAsync(fault, admin, load));
            }

            long median = rounds.Select(static round => round.PauseMs).Order().ElementAt(rounds.Count / 2);
            (double named, double quiet) = (rounds.Max(static one => one.Named), rounds.Max(static one => one.Quiet));
            string line = $"{fault.Name}: longest write pause {median} ms (median of "
                + $"{string.Join(", ", rounds.Select(static round => round.PauseMs))}), named within {named:0.0} s, "
                + $"quiet within {quiet:0.0} s";
            output.WriteLine(line);
            missed.AddRange(median > 3_000 || named > 10 || quiet > 30 ? [line] : []);
        }

        await stop.CancelAsync();
        await writing;
        Assert.Equal(0, load.Failed);
        Assert.Empty(missed);
    }

    /// <summary>Beyond loopback a scraper may call a store by any name.</summary>
    private static async Task RequireAnyHostNameAsync()
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        http.DefaultRequestHeaders.Host = "alias.test";
        using HttpResponseMessage response =
            await http.GetAsync($"http://{StoreNetwork.Address(1)}:7402/metrics", Token);
        Assert.Equal(HttpStatusCode.OK, response.StatusCode);
    }

    /// <summary>Infinity = not within a minute.</summary>
    private static async Task<double> SecondsUntilAsync(Func<KvctlResult, bool> holds)
    {
        for (var watch = Stopwatch.StartNew(); watch.Elapsed < TimeSpan.FromMinutes(1); await Task.Delay(250, Token))
        {
            if (holds(await Kvctl.RunAsync(StoreNetwork.Seeds, "cluster", "check")))
            {
                return watch.Elapsed.TotalSeconds;
            }
        }

        return double.PositiveInfinity;
    }

    private Fault[] Faults()
    {
        int[] all = [.. StoreNetwork.Stores, StoreNetwork.Client];
        int[] Others(int store) => [.. StoreNetwork.Stores.Where(other => other != store)];

        return
        [
            new("isolated store", "store {0} is unreachable", (store, _) => _network.CutAsync(store, all)),
            new("one-way loss", "store {0} runs, but is cut off", (store, _) =>
                Task.WhenAll(Others(store).Select(other => _network.DropAsync(store, other)))),
            new("one cut link", "link between stores .*{0}.* is down", (store, _) =>
                _network.CutAsync(store, [Others(store)[0]])),
            new("client cut from a leader", "kvctl cannot reach store {0}", (store, _) =>
                _network.CutAsync(store, [StoreNetwork.Client])),
            new("client cut from placement", "kvctl cannot reach store {0}", (store, _) =>
                _network.CutAsync(store, [StoreNetwork.Client]), HitsPlacement: true),
            new("30 % loss at one store", "links of store {0} lose packets", (store, _) =>
                Task.WhenAll(all.Where(other => other != store).Select(other => _network.DropAsync(other, store, 30)))),
            new("flapping", "store {0} runs, but is cut off|links of store {0} lose packets", async (store, end) =>
            {
                while (!end.IsCompleted)
                {
                    await _network.CutAsync(store, Others(store));
                    await Task.Delay(2_000, Token);
                    await _network.HealAsync();
                    await Task.Delay(2_000, Token);
                }
            }),
        ];
    }

    private async Task<(long PauseMs, double Named, double Quiet)> RunAsync(Fault fault, KvAdmin admin, PauseLoad load)
    {
        ClusterStatusResponse status = await admin.ClusterStatusAsync(Token);
        ulong placement = status.PlacementStore.Id;
        IReadOnlyList<RegionStatus> regions = await admin.RegionsAsync(Token);
        ulong victim = fault.HitsPlacement ? placement : status.Stores.Where(store => store.Store.Id != placement)
            .MaxBy(static store => store.LeaderCount)!.Store.Id;
        if (!regions.Any(region => !region.System && region.LeaderStoreId == victim))
        {
            await admin.TransferLeaderAsync(regions[1].Region.Id, victim, Token);
        }

        load.Begin();
        Task end = Task.Delay(FaultTime, Token);
        Task striking = fault.Begin((int)victim, end);
        var expected = new System.Text.RegularExpressions.Regex(string.Format(null, fault.Pattern, victim));
        double named = await SecondsUntilAsync(check => check.ExitCode == 7 && expected.IsMatch(check.Output));
        await Task.WhenAll(striking, end);
        await _network.HealAsync();
        double quiet = await SecondsUntilAsync(static check => check.ExitCode == 0);
        await load.WaitForAllWritersAsync();
        long pauseMs = load.LongestMs;
        await Wait.UntilAsync(async () =>
            (await admin.StoreListAsync(Token)).Stores.SelectMany(static store => store.Troubles).FirstOrDefault());

        // Or the client would still be using another store when the next round begins.
        await Task.Delay(ReconnectTime, Token);
        return (pauseMs, named, quiet);
    }

    /// <summary>The pattern is what cluster check has to print, with the id of the store for {0}.</summary>
    private sealed record Fault(string Name, string Pattern, Func<int, Task, Task> Begin, bool HitsPlacement = false);
}
