using System.Text.Json;
using Kv.Client;
using Kv.Client.Admin;
using Kv.Ctl.Playground;
using Kv.Protocol.V1;

namespace Kv.Cluster.Tests.Pauses;

/// <summary>
/// How long writers wait when the busiest of three stores goes, by the way in which it goes
/// (<c>eng/soak.sh pauses</c>). <see cref="FailoverTests"/> assert the events behind these times.
/// </summary>
[Soak]
public sealed class PauseTests(ITestOutputHelper output)
{
    private const int Regions = 9;
    private const int WritersPerRegion = 2;
    private const int ExitDiskFailed = 5;

    /// <summary>Leaders are chosen and clients find them; what comes later is no part of the event.</summary>
    private static readonly TimeSpan Aftermath = TimeSpan.FromSeconds(4);

    private static readonly TimeSpan OperationTimeout = TimeSpan.FromSeconds(30);

    private static int Count => TestVariables.Number("KV_TEST_PAUSES", 20);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public Task StoreIsKilled_WritersWaitForNewLeadersOnly() => MeasureAsync("killed", async (cluster, victim, _) =>
        await cluster.KillAsync(victim));

    [Fact]
    public Task StoreStops_LeadersAreHandedOverFirst() => MeasureAsync("stopped", async (cluster, victim, _) =>
    {
        LocalStoreProcess store = cluster.Stores[victim];
        store.Terminate();
        Assert.True(await store.WaitAsync(LocalCluster.StopTimeout), "it does not stop");
        Assert.Equal(0, store.ExitCode);
    });

    [Fact]
    public Task StoreFreezes_OthersTakeOver_AndNothingHappensWhenItWakes() =>
        MeasureAsync("frozen", async (cluster, victim, load) =>
        {
            cluster.Pause(victim);
            await Task.Delay(Aftermath, Token);
            long frozen = load.LongestMs;
            load.Begin();
            cluster.Resume(victim);
            await Task.Delay(Aftermath, Token);
            output.WriteLine($"  when it woke {load.LongestMs} ms");
            Assert.InRange(load.LongestMs, 0, frozen);
            return frozen;
        });

    [Fact]
    public Task LeadershipIsOrderedToAStoreThatHasJustFrozen_ItsRegionGoesOn() =>
        MeasureAsync("ordered to a frozen one", async (cluster, victim, load) =>
        {
            await using var admin = new KvAdmin(cluster.Seeds, TimeSpan.FromSeconds(5));
            ulong frozen = await IdOfAsync(cluster, victim);
            RegionStatus region = (await admin.RegionsAsync(Token)).First(
                region => !region.System && region.LeaderStoreId != frozen);
            byte first = region.Region.StartKey.IsEmpty ? (byte)0 : region.Region.StartKey[0];
            cluster.Pause(victim);
            Task ordered = OrderAsync(admin, region.Region.Id, frozen);
            await Task.Delay(Aftermath, Token);
            cluster.Resume(victim);
            await Task.Delay(Aftermath, Token);
            await ordered;
            return load.LongestMsOf(key => key[0] >= first && key[0] < first + (256 / Regions));
        });

    [Fact]
    public async Task DiskFails_StoreEndsAtOnce()
    {
        await using TestCluster cluster = await StartAsync();
        await using KvClient client = await cluster.ConnectAsync(OperationTimeout);
        var load = new PauseLoad(client, Regions, WritersPerRegion);
        using var stop = new CancellationTokenSource();
        Task running = load.RunAsync(stop.Token);
        var pauses = new List<long>();
        for (int after = 1_000; pauses.Count < Count;)
        {
            // The fault comes after so many syncs: late enough that the store leads its share again.
            int victim = pauses.Count % cluster.Stores.Count;
            LocalStoreProcess store = cluster.Stores[victim];
            await cluster.KillAsync(victim);
            store.Variables["KV_FAULTS"] = $"site=log.segment.sync,error=EIO,after={after}";
            store.Start();
            bool leads = await LeadsItsShareAsync(cluster, victim);
            load.Begin();
            await store.WaitForExitAsync(Token);
            Assert.Equal(ExitDiskFailed, store.ExitCode);
            await Task.Delay(Aftermath, Token);
            store.Variables.Remove("KV_FAULTS");
            store.Start();
            if (leads)
            {
                pauses.Add(load.LongestMs);
            }
            else
            {
                after *= 2;
            }

            await cluster.WaitReadyAsync();
        }

        await EndAsync("disk failed", load, stop, running, pauses);
    }

    private static Task<TestCluster> StartAsync() =>
        TestCluster.StartAsync(3, Regions, "--set", "placement.hotRequestsMin=0");

    private Task MeasureAsync(string what, Func<TestCluster, int, PauseLoad, Task> happen) =>
        MeasureAsync(what, async (cluster, victim, load) =>
        {
            await happen(cluster, victim, load);
            await Task.Delay(Aftermath, Token);
            return load.LongestMs;
        });

    /// <summary>Lets it happen to the store that leads most, again and again.</summary>
    private async Task MeasureAsync(string what, Func<TestCluster, int, PauseLoad, Task<long>> happen)
    {
        await using TestCluster cluster = await StartAsync();
        await using KvClient client = await cluster.ConnectAsync(OperationTimeout);
        var load = new PauseLoad(client, Regions, WritersPerRegion);
        using var stop = new CancellationTokenSource();
        Task running = load.RunAsync(stop.Token);
        var pauses = new List<long>();
        while (pauses.Count < Count)
        {
            int victim = await AwaitBusiestAsync(cluster);
            load.Begin();
            pauses.Add(await happen(cluster, victim, load));
            if (!cluster.Stores[victim].IsRunning)
            {
                cluster.Start(victim);
            }
        }

        await EndAsync(what, load, stop, running, pauses);
    }

    private async Task EndAsync(
        string what, PauseLoad load, CancellationTokenSource stop, Task running, List<long> pauses)
    {
        await stop.CancelAsync();
        await running;
        long[] sorted = [.. pauses.Order()];
        output.WriteLine(
            $"{what}: median {sorted[sorted.Length / 2]} ms, longest {sorted[^1]} ms of {sorted.Length}; all: "
            + $"{string.Join(", ", pauses)}; {load.Written} writes");

        Assert.Equal(0, load.Failed);
        Assert.True(load.Written > 100, "there was no load");
        Assert.True(sorted[^1] < OperationTimeout.TotalMilliseconds / 2, $"{what}: a writer waited {sorted[^1]} ms");
    }

    /// <summary>
    /// Until all stores are up and lead their share; then the one that leads most, where several do the next in turn.
    /// </summary>
    private static async Task<int> AwaitBusiestAsync(TestCluster cluster)
    {
        await cluster.WaitReadyAsync();
        int[] leaders = [];
        await Wait.UntilAsync(async () =>
        {
            leaders = await LeadersAsync(cluster);
            return leaders.Min() >= Regions / cluster.Stores.Count ? null : string.Join(", ", leaders);
        });

        // What was moved a moment ago has to come to rest.
        await Task.Delay(1_500, Token);
        leaders = await LeadersAsync(cluster);
        return Array.IndexOf(leaders, leaders.Max());
    }

    private static async Task<bool> LeadsItsShareAsync(TestCluster cluster, int store)
    {
        while (cluster.Stores[store].IsRunning)
        {
            if ((await LeadersAsync(cluster))[store] >= Regions / cluster.Stores.Count)
            {
                return true;
            }

            await Task.Delay(100, Token);
        }

        return false;
    }

    /// <summary>How many regions each store leads, in its own words; 0 for one that does not answer.</summary>
    private static async Task<int[]> LeadersAsync(TestCluster cluster)
    {
        int[] leaders = new int[cluster.Stores.Count];
        for (int i = 0; i < leaders.Length; i++)
        {
            try
            {
                leaders[i] = (await StoreStatusPage.ReadAsync(cluster.Stores[i].Addresses)).LedCount;
            }
            catch (Exception cause) when (cause is HttpRequestException or IOException or JsonException)
            {
                // It starts.
            }
        }

        return leaders;
    }

    private static async Task<ulong> IdOfAsync(TestCluster cluster, int store) =>
        (await StoreStatusPage.ReadAsync(cluster.Stores[store].Addresses)).StoreId;

    /// <summary>Whatever comes of it: the other store may be found silent before.</summary>
    private static async Task OrderAsync(KvAdmin admin, ulong region, ulong store)
    {
        try
        {
            await admin.TransferLeaderAsync(region, store, Token);
        }
        catch (KvException)
        {
            // Refused, or given up.
        }
    }
}
