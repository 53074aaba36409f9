using Google.Protobuf;
using Kv.Client;
using Kv.Client.Admin;
using Kv.Ctl.Playground;
using Kv.Protocol.V1;

namespace Kv.Cluster.Tests.Founding;

/// <summary>What a founded cluster of real processes takes in and what it turns away, by name.</summary>
[Long]
public sealed class FoundedClusterTests(ThreeStores fixture) : IClassFixture<ThreeStores>
{
    private const int DataFolderRefused = 3;
    private const int ClusterRefused = 6;

    private TestCluster Cluster => fixture.Cluster;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Init_WithAnotherWish_IsRefusedByName_AndTheClusterLives()
    {
        await using var admin = new KvAdmin(Cluster.Seeds, TimeSpan.FromSeconds(10));
        string id = (await StoreStatusPage.ReadAsync(Cluster.Stores[0].Addresses)).ClusterId!;
        var otherKeys = new InitRequest { InitialSplitKeys = { ByteString.CopyFromUtf8("other") } };
        otherKeys.Founders.AddRange(Cluster.Stores.Select(store => store.Addresses.Peer));
        var otherFounders = new InitRequest { Founders = { Cluster.Stores[0].Addresses.Peer } };

        KvException keys = await Assert.ThrowsAnyAsync<KvException>(() => admin.InitAsync(otherKeys, Token).AsTask());
        KvException founders = await Assert.ThrowsAnyAsync<KvException>(
            () => admin.InitAsync(otherFounders, Token).AsTask());

        Assert.Contains($"belongs to cluster {id} already", keys.Message, StringComparison.Ordinal);
        Assert.Contains("other initial stores or split keys", founders.Message, StringComparison.Ordinal);
        await LivesAsync();
    }

    [Fact]
    public async Task Init_NamingAStoreOfAnotherCluster_IsRefusedByName()
    {
        using var folder = new TemporaryFolder();
        LocalStoreAddresses[] fresh = [KvServerRun.FreeAddresses(), KvServerRun.FreeAddresses()];
        await using KvServerRun first =
            KvServerRun.Start(KvServerRun.Arguments(folder["first"], fresh[0], "--wait-init"));
        await using KvServerRun second =
            KvServerRun.Start(KvServerRun.Arguments(folder["second"], fresh[1], "--wait-init"));
        await first.SaysAsync("waiting for init");
        await second.SaysAsync("waiting for init");
        string taken = Cluster.Stores[1].Addresses.Peer;
        string id = (await StoreStatusPage.ReadAsync(Cluster.Stores[1].Addresses)).ClusterId!;

        KvctlResult result = await Kvctl.RunAsync(
            [fresh[0].Client], "cluster", "init", "--founders", $"{fresh[0].Peer},{fresh[1].Peer},{taken}");

        result.FailedWith(1, taken, $"belongs to cluster {id}");
        Assert.Null((await StoreStatusPage.ReadAsync(fresh[0])).ClusterId);
        await LivesAsync();
    }

    [Fact]
    public async Task FounderWithAnEmptiedFolder_IsRefusedByName_AndTheClusterLives()
    {
        LocalStoreProcess store = Cluster.Stores[2];
        await Cluster.KillAsync(2);
        string kept = store.DataFolder + ".kept";
        Directory.Move(store.DataFolder, kept);
        await using (KvServerRun wiped = KvServerRun.Start(
            KvServerRun.Arguments(store.DataFolder, store.Addresses, "--wait-init")))
        {
            await LivesAsync();
            await wiped.RefusedAsync(
                ClusterRefused, store.Addresses.Peer, store.DataFolder, "is empty",
                "bring the directory back", "--join");
        }

        await BringBackAsync(store, kept);
    }

    /// <summary>
    /// Nobody else ran, so it founded a cluster of its own. The others end that, and whoever starts it again must not
    /// get that cluster in the old one's place.
    /// </summary>
    [Fact]
    public async Task FounderWithAnEmptiedFolder_ThatFoundedAlone_IsRefusedForGood()
    {
        LocalStoreProcess store = Cluster.Stores[2];
        await Task.WhenAll(Enumerable.Range(0, 3).Select(Cluster.KillAsync));
        string kept = store.DataFolder + ".kept";
        Directory.Move(store.DataFolder, kept);
        string[] arguments = KvServerRun.Arguments(store.DataFolder, store.Addresses);
        await using (KvServerRun wiped = KvServerRun.Start(arguments))
        {
            await wiped.SaysAsync(": serving");
            Cluster.Start(0);
            Cluster.Start(1);
            await wiped.RefusedAsync(ClusterRefused, store.Addresses.Peer, "was empty", "bring the directory back");
        }

        await using (KvServerRun again = KvServerRun.Start(arguments))
        {
            await again.RefusedAsync(ClusterRefused, store.Addresses.Peer, "was empty", "bring the directory back");
            Assert.DoesNotContain(": serving", again.Said, StringComparison.Ordinal);
        }

        // Elsewhere it is in nobody's way.
        await using (KvServerRun elsewhere = KvServerRun.Start(
            KvServerRun.Arguments(store.DataFolder, KvServerRun.FreeAddresses())))
        {
            await elsewhere.SaysAsync(": serving");
        }

        await BringBackAsync(store, kept);
    }

    [Fact]
    public async Task StoreOfAnotherCluster_AtAStoresAddress_IsRefusedByName_AndTheClusterLives()
    {
        using var folder = new TemporaryFolder();
        LocalStoreProcess store = Cluster.Stores[1];
        string id = (await StoreStatusPage.ReadAsync(store.Addresses)).ClusterId!;

        // It was founded elsewhere: here, the cluster would miss its own store.
        await using (KvServerRun elsewhere = KvServerRun.Start(
            KvServerRun.Arguments(folder["other"], KvServerRun.FreeAddresses())))
        {
            await elsewhere.SaysAsync(": serving");
        }

        await using KvClient client = await Cluster.ConnectAsync();
        await LivesAsync(client, client);
        await Cluster.KillAsync(1);
        try
        {
            await using (KvServerRun other = KvServerRun.Start(KvServerRun.Arguments(folder["other"], store.Addresses)))
            {
                await other.SaysAsync(": serving");
                string otherId = (await StoreStatusPage.ReadAsync(store.Addresses)).ClusterId!;
                await other.SaysAsync($"store 1 of cluster {otherId} was called by store");
                Assert.NotEqual(id, otherId);
                Assert.Contains($"of cluster {id}", other.Said, StringComparison.Ordinal);
                await LivesAsync();

                // Its regions have the ids of the cluster's. Who knows the cluster must not write to them.
                await using KvClient others = await KvClient.ConnectAsync(
                    new KvClientOptions { Seeds = [Cluster.Seeds[0], Cluster.Seeds[2]] }, Token);
                await LivesAsync(client, others);

                // Each store calls on its own and finds out by itself: any of them may be the first.
                string met = $"store 1 of cluster {otherId} was called by store";
                await TellsAsync(Cluster.Stores[0], met);
                await TellsAsync(Cluster.Stores[2], met);
            }
        }
        finally
        {
            Cluster.Start(1);
        }

        await Cluster.WaitReadyAsync();
        await LivesAsync();
    }

    [Fact]
    public async Task NewStore_Joins_GetsAnIdOfItsOwn_AndKeepsItOverAKill()
    {
        using var folder = new TemporaryFolder();
        LocalStoreAddresses addresses = KvServerRun.FreeAddresses();
        string[] arguments = KvServerRun.Arguments(
            folder["fourth"], addresses, "--join", string.Join(',', Cluster.Stores.Select(s => s.Addresses.Peer)));
        ulong id;
        await using (KvServerRun fourth = KvServerRun.Start(arguments))
        {
            await fourth.SaysAsync(": serving");
            id = (await StoreStatusPage.ReadAsync(addresses)).StoreId;
            Assert.True(id > 3, $"it got the id {id}");
            string line = $"{id}\t";
            await Wait.UntilAsync(async () =>
            {
                KvctlResult result = await Kvctl.RunAsync(Cluster.Seeds, "store", "list", "-o", "plain");
                string list = result.Succeeded().Output;
                string? row = list.Split('\n').FirstOrDefault(row => row.StartsWith(line, StringComparison.Ordinal));
                return row is not null && row.Contains("up", StringComparison.Ordinal)
                    && row.Contains(addresses.Client, StringComparison.Ordinal) ? null : $"store list says\n{list}";
            });
        }

        await using (KvServerRun again = KvServerRun.Start(arguments))
        {
            await again.SaysAsync(": serving");
            Assert.Equal(id, (await StoreStatusPage.ReadAsync(addresses)).StoreId);
        }

        Directory.Delete(folder["fourth"], recursive: true);
        await using KvServerRun wiped = KvServerRun.Start(arguments);
        await wiped.SaysAsync(": serving");
        Assert.True((await StoreStatusPage.ReadAsync(addresses)).StoreId > id);
        await LivesAsync();
    }

    [Fact]
    public async Task FolderInUse_IsRefusedByName()
    {
        LocalStoreProcess store = Cluster.Stores[0];
        await using KvServerRun second =
            KvServerRun.Start(KvServerRun.Arguments(store.DataFolder, KvServerRun.FreeAddresses(), "--wait-init"));

        await second.RefusedAsync(
            DataFolderRefused, store.DataFolder, $"the directory is in use by process {store.ProcessId}");
        await LivesAsync();
    }

    /// <summary>Its own folder brings a store back as itself.</summary>
    private async Task BringBackAsync(LocalStoreProcess store, string folder)
    {
        Directory.Delete(store.DataFolder, recursive: true);
        Directory.Move(folder, store.DataFolder);
        store.Start();
        await Cluster.WaitReadyAsync();
        await LivesAsync();
    }

    private static Task TellsAsync(LocalStoreProcess store, string text) => Wait.UntilAsync(async () =>
    {
        string log = await File.ReadAllTextAsync(store.LogPath, Token);
        return log.Contains(text, StringComparison.Ordinal) ? null : $"{store.LogPath} does not tell yet: {text}";
    });

    private async Task LivesAsync()
    {
        await using KvClient client = await Cluster.ConnectAsync();
        await LivesAsync(client, client);
    }

    private static async Task LivesAsync(KvClient writer, KvClient reader)
    {
        byte[] value = Guid.NewGuid().ToByteArray();
        foreach (byte first in (byte[])[0x10, 0x50, 0x90, 0xd0])
        {
            await writer.PutAsync((byte[])[first, 0], value, Token);
            Assert.Equal(value, await reader.GetAsync((byte[])[first, 0], null, Token));
        }
    }
}
