using Kv.Client;
using Kv.Client.Admin;
using Kv.Cluster.Tests.Pauses;
using Kv.Ctl.Playground;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Cluster.Tests.Releases;

/// <summary>Stores of an earlier release become stores of today, one after the other, while clients write.</summary>
public sealed class RollingUpdateTests(ITestOutputHelper output)
{
    private const int Regions = 4;

    /// <summary>
    /// A store that stops in order hands its leaderships over; with a busy machine that takes a while.
    /// </summary>
    private const long RestartMsMax = 4_000;

    private static readonly TimeSpan Patience = Timeout.InfiniteTimeSpan;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [MemberData(nameof(Release.Versions), MemberType = typeof(Release))]
    [Long]
    public Task StoresUpdatedOneByOne_FailNoWrite_AndThenUseTheNewProtocol(string version) => UpgradeAsync(version);

    [Theory]
    [MemberData(nameof(Release.Versions), MemberType = typeof(Release))]
    [Soak]
    public async Task StoresUpdatedOneByOne_PauseNoRegionForLongerThanARestart(string version) =>
        Assert.InRange(await UpgradeAsync(version), 0, RestartMsMax);

    /// <summary>Returns the longest pause of a writer in milliseconds, less the machine's own stalls.</summary>
    private async Task<long> UpgradeAsync(string version)
    {
        using var folder = new TemporaryFolder();
        using LocalCluster old = Release.OpenCluster(version, folder["stores"]);
        using LocalCluster updated =
            LocalCluster.Open(folder["stores"], 3, Programs.KvServer, ["--log-level", "info"]).OwnedByTest();
        try
        {
            old.Start();
            await old.FoundAsync(
                Enumerable.Range(1, Regions - 1).Select(i => (ReadOnlyMemory<byte>)new[] { (byte)(i * 256 / Regions) }),
                Patience, Token);
            await old.WaitReadyAsync(Patience, Token);
            await using KvClient client = await KvClient.ConnectAsync(
                new KvClientOptions { Seeds = old.Seeds, OperationTimeout = TimeSpan.FromMinutes(2) }, Token);
            await client.PutAsync("before", version, Token);
            long longestMs = await UpdateAsync(old, updated, client);
            Assert.Equal(version, await client.GetTextAsync("before", Token));
            await WaitForProtocolAsync(updated);
            return longestMs;
        }
        finally
        {
            await old.KillAndKeepLogsAsync();
            await updated.KillAndKeepLogsAsync();
        }
    }

    private async Task<long> UpdateAsync(LocalCluster old, LocalCluster updated, KvClient client)
    {
        var load = new PauseLoad(client, Regions, writersPerRegion: 2);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(Token);
        Task writing = load.RunAsync(stop.Token);
        long longestMs = 0;
        for (int i = 0; i < old.Stores.Count; i++)
        {
            load.Begin();
            using var stalls = new StallMeter();
            old.Stores[i].Terminate();
            await old.Stores[i].WaitAsync(Patience);
            updated.Stores[i].Start();
            await WaitUntilHeardAsync(updated, updated.Stores[i].Addresses.Peer);
            await load.WaitForAllWritersAsync();
            output.WriteLine(
                $"{old.Stores[i].Name}: longest pause {load.LongestMs} ms, {load.Written} writes, stalls "
                + $"{stalls.StalledMs} ms");
            longestMs = Math.Max(longestMs, load.LongestMs - stalls.StalledMs);
        }

        await stop.CancelAsync();
        await writing;
        Assert.Equal(0, load.Failed);
        return longestMs;
    }

    /// <summary>In its new life, by placement: until then it counts as up because it was a moment ago.</summary>
    private static async Task WaitUntilHeardAsync(LocalCluster cluster, string peerAddress)
    {
        await using var admin = new KvAdmin(cluster.Seeds, TimeSpan.FromSeconds(20));
        await Wait.UntilAsync(async () =>
        {
            ClusterStatusResponse now = await admin.ClusterStatusAsync(Token);
            return now.Stores.Any(store => store.Store.PeerAddress == peerAddress && store.Store.Incarnation > 1
                && store.State == StoreState.Up)
                ? null
                : $"the store at {peerAddress} was not heard again";
        });
        await cluster.WaitReadyAsync(Patience, Token);
    }

    private static async Task WaitForProtocolAsync(LocalCluster cluster)
    {
        await using var admin = new KvAdmin(cluster.Seeds, TimeSpan.FromSeconds(20));
        await Wait.UntilAsync(async () =>
        {
            ClusterStatusResponse now = await admin.ClusterStatusAsync(Token);
            return now.ProtocolVersion == ProtocolVersion.Newest
                ? null
                : $"protocol {now.ProtocolVersion} is in force, for the sake of {now.OlderStores}";
        });
        string status = (await KvctlProcess.RunAsync(cluster.Seeds, "cluster", "status")).Succeeded().Output;
        Assert.Contains($"protocol_version\t{ProtocolVersion.Newest}\n", status, StringComparison.Ordinal);
    }
}
