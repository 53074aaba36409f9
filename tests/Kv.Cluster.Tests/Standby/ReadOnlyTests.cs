using Kv.Client;
using Kv.Cluster.Tests.Foreign;
using Kv.Cluster.Tests.Releases;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Kv.Cluster.Tests.Standby;

/// <summary>kvctl cluster read-only, on real stores.</summary>
public sealed class ReadOnlyTests
{
    private static readonly byte[] Far = [0xf0];

    [Fact]
    public async Task ReadOnlyCluster_RejectsEveryWrite_ServesEveryRead_AndLetsKeysExpire()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(stores: 1, regions: 2);
        await using KvClient client = await cluster.ConnectAsync();
        using var folder = new TemporaryFolder();
        await client.PutAsync("a", "0");
        (await Kvctl.RunAsync(cluster.Seeds, "backup", folder["b"])).Succeeded();
        await client.PutAsync("a", "1");
        await client.PutIfAbsentAsync("brief", "", new PutOptions { TimeToLive = TimeSpan.FromSeconds(1) });

        await SetAsync(cluster, "on");

        Func<Task>[] writes =
        [
            async () => await client.PutAsync("a", "2"),
            async () => await client.DeleteRangeAsync("a", "b"),
            async () => await client.BatchAsync(new WriteBatch().Put("a", "2").Put(Far, Far)),
            async () => await client.LockAsync("lock"),
            () => client.TransactAsync(async tx => tx.Put("a", $"{await tx.GetAsync(Far)}")),
            () => client.TransactAsync(async tx => tx.Put("a", $"{await tx.ScanAsync(KvRange.Prefix("a"))}")),
        ];
        foreach (Func<Task> write in writes)
        {
            KvException error = await Assert.ThrowsAnyAsync<KvException>(write);
            Assert.False(error.MaybeApplied);
            Assert.Contains("maintenance", Assert.IsType<KvReadOnlyException>(error.GetBaseException()).Message);
        }

        Assert.Equal("1", await client.TransactAsync(async tx => await tx.GetAsync(Far) + await tx.GetTextAsync("a")));
        await Wait.UntilAsync(async () => await client.GetAsync("brief") is null ? null : "the key has not expired");
        Assert.Contains("maintenance", (await Kvctl.RunAsync(cluster.Seeds, "cluster", "check")).Succeeded().Output);
        Assert.Contains("maintenance", await SetAsync(cluster, "status"));
        (await Kvctl.RunAsync(cluster.Seeds, "restore", folder["b"], "--prefix", "a", "--replace", "--dry-run"))
            .Succeeded();
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        await Wait.UntilAsync(async () =>
            (await http.GetStringAsync($"http://{cluster.Stores[0].Addresses.Http}/metrics"))
                .Contains("\nkv_regions_read_only 2") ? null : "no metric");
        await SetAsync(cluster, "off");
        await client.PutAsync("a", "3");
    }

    [Long]
    [Fact]
    public async Task Maintenance_KeepsRegistrations_ShowsInTheHealthCheck_AndLocksAreReleasedAfterwards()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(stores: 1, regions: 2);
        await using KvClient client = await cluster.ConnectAsync();
        await using ServiceProvider application = FollowingTests.Application(cluster.Seeds[0]);
        await using KvRegistration instance = await client.RegisterAsync("svc", "127.0.0.1:1", TimeSpan.FromSeconds(2));
        KvLock held = await client.LockAsync("dotnet", TimeSpan.FromHours(1));
        (await Kvctl.RunAsync(cluster.Seeds, "cluster", "read-only", "on", "--dry-run")).Succeeded();
        await client.PutAsync("still", "writable");
        string python = $$"""
            import kvstore, time
            kv = kvstore.Client("{{cluster.Seeds[0]}}")
            with kv.lock("python", ttl=3600):
                while kv.get("go") is None:
                    time.sleep(0.05)
            while kv.get("python") is not None:
                time.sleep(0.05)
            """;
        Task<string> releasing = Examples.RunAsync("python", python, cluster.Stores);
        await Wait.UntilAsync(async () => await client.ExistsAsync("python") ? null : "not locked");

        await SetAsync(cluster, "on");
        await using KvClient service = await KvClient.ConnectAsync(client.Options with { IsStandbyService = true });
        await service.PutAsync("go", "");
        await service.PutIfAbsentAsync("later", "", new PutOptions { TimeToLive = TimeSpan.FromSeconds(4) });
        await held.DisposeAsync();
        await Wait.UntilAsync(async () => await client.ExistsAsync("later") ? "too early" : null);

        Assert.Single(await client.ScanAsync(new ScanOptions { Start = "svc", End = "svd" }).ToListAsync());
        Assert.Equal(HealthStatus.Degraded, (await FollowingTests.HealthOfAsync(application)).Status);
        await SetAsync(cluster, "off");
        await releasing;
        await Wait.UntilAsync(async () => await client.ExistsAsync("dotnet") || !instance.IsRegistered ? "no" : null);
    }

    [Long]
    [Fact]
    public async Task StoreThatWasAway_RejectsWritesAsTheLeader_ThroughEveryPortAndClient()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(stores: 3, regions: 1, Examples.WithApi);
        await using KvClient client = await cluster.ConnectAsync();
        ulong away = (await client.StoresAsync()).Single(store => store.ClientAddress == cluster.Seeds[2]).Id;
        await cluster.KillAsync(2);
        await SetAsync(cluster, "on");
        await cluster.KillAsync(0);
        await cluster.KillAsync(1);
        cluster.Cluster.Start();
        await cluster.WaitReadyAsync();
        string region = $"{(await client.RegionsAsync())[0].Id}";
        (await Kvctl.RunAsync(cluster.Seeds, "region", "transfer-leader", region, $"{away}")).Succeeded();
        (await Kvctl.RunAsync(cluster.Seeds, "region", "split", "--key", "text:m")).Succeeded();

        await Assert.ThrowsAsync<KvReadOnlyException>(() => client.PutAsync("z", "").AsTask());
        (await KvctlProcess.RunAsync(Release.KvCtl, cluster.Seeds, [], ["put", "a", "1"])).FailedWith(1, "read-only");
        Assert.Matches(
            "(?s)403.*kv-read-only: true.*maintenance",
            await Examples.RunAsync("bash", "curl -si -X PUT $KVAPI/keys/a -d 1", cluster.Stores[2]));
        string python = $"""
            import kvstore
            try:
                kvstore.Client("{cluster.Seeds[2]}").transact(lambda tx: [tx.put("a", "1"), tx.put("z", "1")])
            except kvstore.ReadOnlyError as error:
                print(error)
            """;
        Assert.Contains("maintenance", await Examples.RunAsync("python", python, cluster.Stores[2]));
        Assert.Empty(await client.ScanAsync().ToListAsync());
    }

    private static async Task<string> SetAsync(TestCluster cluster, string word) =>
        (await Kvctl.RunAsync(cluster.Seeds, "cluster", "read-only", word)).Succeeded().Output;
}
