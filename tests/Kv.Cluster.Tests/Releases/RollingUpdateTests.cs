using Kv.Client;
using Kv.Client.Admin;
using Kv.Cluster.Tests.Pauses;
using Kv.Ctl.Playground;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Cluster.Tests.Releases;

/// <summary>Stores of the first release become stores of today, one after the other, while clients write.</summary>
public sealed class RollingUpdateTests(ITestOutputHelper output)
{
    private const int Regions = 4;
    private const int LinesShown = 40;

    /// <summary>
    /// A store that stops in order hands its leaderships over; with a busy machine that takes a while.
    /// </summary>
    private const long RestartMsMax = 4_000;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task StoresUpdatedOneByOne_PauseNoRegionForLongerThanARestart_AndThenUseTheNewProtocol()
    {
        using var folder = new TemporaryFolder();
        using LocalCluster old = LocalCluster.Open(
            folder["stores"], 3, Path.Combine(await FirstRelease.FolderAsync(), "kvserver"), ["--log-level", "info"]);
        foreach (LocalStoreProcess store in old.Stores)
        {
            store.Variables["KV_ROCKSDB_LIBRARY"] = FirstRelease.RocksDb();
        }

        using LocalCluster updated =
            LocalCluster.Open(folder["stores"], 3, Programs.KvServer, ["--log-level", "info"]);
        try
        {
            old.Start();
            await old.FoundAsync(
                Enumerable.Range(1, Regions - 1).Select(i => (ReadOnlyMemory<byte>)new[] { (byte)(i * 256 / Regions) }),
                Patience, Token);
            await old.WaitReadyAsync(Patience, Token);
            await using KvClient client = await KvClient.ConnectAsync(
                new KvClientOptions { Seeds = old.Seeds, OperationTimeout = TimeSpan.FromSeconds(15) }, Token);
            await client.PutAsync("before", "first release", Token);
            await UpdateAsync(old, updated, client);
            Assert.Equal("first release", await client.GetTextAsync("before", Token));
            await WaitForProtocolAsync(updated);
        }
        catch
        {
            foreach (LocalStoreProcess store in old.Stores)
            {
                string[] lines = await File.ReadAllLinesAsync(store.LogPath, Token);
                output.WriteLine($"--- {store.Name}");
                output.WriteLine(string.Join('\n', lines[Math.Max(0, lines.Length - LinesShown)..]));
            }

            throw;
        }
        finally
        {
            await Task.WhenAll(old.Stores.Concat(updated.Stores).Where(static store => store.IsRunning)
                .Select(static store => store.KillAsync(CancellationToken.None)));
        }
    }

    private async Task UpdateAsync(LocalCluster old, LocalCluster updated, KvClient client)
    {
        var load = new PauseLoad(client, Regions, writersPerRegion: 2);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(Token);
        Task writing = load.RunAsync(stop.Token);
        for (int i = 0; i < old.Stores.Count; i++)
        {
            load.Begin();
            using var stalls = new StallMeter();
            old.Stores[i].Terminate();
            Assert.True(await old.Stores[i].WaitAsync(Patience), $"{old.Stores[i].Name} does not stop");
            updated.Stores[i].Start();
            await WaitUntilHeardAsync(updated, updated.Stores[i].Addresses.Peer);
            output.WriteLine(
                $"{old.Stores[i].Name}: longest pause {load.LongestMs} ms, {load.Written} writes, stalls "
                + $"{stalls.StalledMs} ms");
            Assert.InRange(load.LongestMs, 0, RestartMsMax + stalls.StalledMs);
        }

        await stop.CancelAsync();
        await writing;
        Assert.Equal(0, load.Failed);
    }

    /// <summary>In its new life, by placement: until then it counts as up because it was a moment ago.</summary>
    private static async Task WaitUntilHeardAsync(LocalCluster cluster, string peerAddress)
    {
        await using var admin = new KvAdmin(cluster.Seeds, TimeSpan.FromSeconds(20));
        await WaitUntil.TrueAsync(async () =>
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
        await WaitUntil.TrueAsync(async () =>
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
