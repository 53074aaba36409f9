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

    private static readonly TimeSpan Patience = Timeout.InfiniteTimeSpan;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [MemberData(nameof(Release.Versions), MemberType = typeof(Release))]
    [Long]
    public Task StoresUpdatedOneByOne_FailNoWrite_AndThenUseTheNewProtocol(string version) =>
        UpgradeAsync(version, crashes: true);

    /// <summary>A store of 0.1.0 does not hand its leaderships over as quickly.</summary>
    [Theory]
    [InlineData("0.1.0", 4_000)]
    [InlineData("0.2.0", 500)]
    [InlineData("0.3.0", 500)]
    [InlineData("0.4.0", 500)]
    [InlineData("0.5.0", 500)]
    [InlineData("0.6.0", 500)]
    [InlineData("0.7.0", 500)]
    [Soak]
    public async Task StoresUpdatedOneByOne_PauseNoRegionForLongerThanARestart(string version, long pauseMsMax) =>
        Assert.InRange(await UpgradeAsync(version, crashes: false), 0, pauseMsMax);

    [Fact]
    [Long]
    public Task HeldUpgrade_IsRolledBackWithEveryRow_AndFinalizedLater() => RunAsync("0.2.0", RollBackAsync);

    [Theory]
    [InlineData("0.3.0")]
    [InlineData("0.4.0")]
    [InlineData("0.5.0")]
    [InlineData("0.6.0")]
    [InlineData("0.7.0")]
    [Long]
    public Task HeldUpgrade_WithAccessControl_IsRolledBackWithEveryRowAndWatch(string version) =>
        RunAsync(version, (old, updated, _) => RollBackWithAccessControlAsync(old, updated));

    private async Task RollBackWithAccessControlAsync(LocalCluster old, LocalCluster updated)
    {
        using var folder = new TemporaryFolder();
        KvctlResult added = await Kvctl.RunAsync(old.Seeds, "user", "add", "ann", "--role", "admin", "-o", "plain");
        File.WriteAllText(folder["token"], added.Succeeded().Output);
        Task<KvctlResult> AsAnnAsync(params string[] words) =>
            Kvctl.RunAsync(old.Seeds, [.. words, "--token-file", folder["token"]]);
        (await AsAnnAsync("access", "mode", "on")).Succeeded();
        (await AsAnnAsync("upgrade", "hold")).Succeeded();
        await using var client = new KvClient(
            new KvClientOptions { Seeds = old.Seeds, TokenFile = folder["token"], OperationTimeout = new(0, 2, 0) });
        await using IAsyncEnumerator<KvChanges> watch =
            client.WatchAsync(KvRange.Prefix("round/"), cancellationToken: Token).GetAsyncEnumerator(Token);
        Assert.True(await watch.MoveNextAsync());

        (LocalCluster From, LocalCluster To)[] rounds = [(old, updated), (updated, old), (old, updated)];
        foreach ((int round, (LocalCluster from, LocalCluster to)) in rounds.Index())
        {
            await RollAsync(client, [(from, to, 0), (from, to, 1), (from, to, 2)]);
            ulong revision = (await client.PutAsync($"round/{round}", "", Token)).Revision;
            do
            {
                Assert.True(await watch.MoveNextAsync());
            }
            while (watch.Current.Count == 0);

            Assert.Equal(revision, Assert.Single(watch.Current).Revision);
            Assert.Equal(round + 1, await client.ScanPrefixAsync("round/").CountAsync(Token));
            Assert.Contains("access denied", (await Kvctl.RunAsync(old.Seeds, "get", "before")).Error);
        }

        await Wait.UntilAsync(
            async () => await AsAnnAsync("upgrade", "finalize") is { ExitCode: not 0 } no ? no.Error : null);
        (await AsAnnAsync("access", "mode", "off")).Succeeded();
    }

    private async Task RollBackAsync(LocalCluster old, LocalCluster updated, KvClient client)
    {
        using var backups = new TemporaryFolder();
        (await Kvctl.RunAsync(old.Seeds, "upgrade", "hold")).Succeeded();
        await RollAsync(client, [(old, updated, 0)]);
        (await Kvctl.RunAsync(old.Seeds, "backup", backups["mixed"])).Succeeded();
        await CheckWithoutWatchAsync(old, client);
        await RollAsync(client, [(old, updated, 1), (old, updated, 2)]);
        await CheckWithoutWatchAsync(old, client);
        await client.TransactAsync(Write, cancellationToken: Token);
        string status = (await Kvctl.RunAsync(old.Seeds, "upgrade", "status")).Succeeded().Output;
        Assert.StartsWith("finalized\tfalse\nheld\ttrue\n", status, StringComparison.Ordinal);

        await RollAsync(client, [(updated, updated, 0), (updated, old, 0), (old, old, 0)], crashes: true);
        await RollAsync(client, [(updated, old, 1), (updated, old, 2)]);
        Assert.Equal("held", await client.GetTextAsync("1st", Token));
        Assert.Equal("held", await client.GetTextAsync("second", Token));

        await RollAsync(client, [(old, updated, 0), (old, updated, 1), (old, updated, 2)]);
        await Wait.UntilAsync(async () =>
            await Kvctl.RunAsync(old.Seeds, "upgrade", "finalize") is { ExitCode: not 0 } no ? no.Error : null);

        static void Write(KvTransaction transaction)
        {
            transaction.Put("1st", "held");
            transaction.Put("second", "held");
        }
    }

    private static async Task CheckWithoutWatchAsync(LocalCluster cluster, KvClient client)
    {
        (await Kvctl.RunAsync(cluster.Seeds, "watch")).FailedWith(2, "upgrade every store");
        const string Python = """
            import os, kvstore
            kv = kvstore.Client(os.environ["KVCTL_SEEDS"], timeout=60)
            assert kv.add("python") + 1 == kv.add("python")
            try:
                kv.transact(lambda tx: tx.put("python", "0"))
            except kvstore.InvalidRequestError as error:
                print(error)
            """;
        Assert.Contains("upgrade every store", await Foreign.Examples.RunAsync("python", Python, cluster.Stores));
        int holders = 0;
        await Task.WhenAll(Enumerable.Range(0, 4).Select(async i =>
        {
            await using KvLock held = await client.LockAsync("job", new KvLockOptions { Fair = i > 0 }, Token);
            Assert.Equal(1, Interlocked.Increment(ref holders));
            await Task.Delay(50, Token);
            Interlocked.Decrement(ref holders);
        }));
    }

    /// <summary>Returns the longest pause of a writer in milliseconds, less the machine's own stalls.</summary>
    private async Task<long> UpgradeAsync(string version, bool crashes)
    {
        long longestMs = 0;
        await RunAsync(version, async (old, updated, client) => longestMs = await RollAsync(
            client,
            [.. Enumerable.Range(0, 3).SelectMany(i => new[] { (old, updated, i), (updated, updated, i) })],
            crashes));
        return longestMs;
    }

    /// <summary>Bootstraps a cluster of the release. After the steps it has to use the newest protocol.</summary>
    private static async Task RunAsync(string version, Func<LocalCluster, LocalCluster, KvClient, Task> steps)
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
            await steps(old, updated, client);
            Assert.Equal(version, await client.GetTextAsync("before", Token));
            await WaitForProtocolAsync(updated);
        }
        finally
        {
            await old.KillAndKeepLogsAsync();
            await updated.KillAndKeepLogsAsync();
        }
    }

    /// <summary>
    /// Restarts stores one at a time under load, each with the binary of its second cluster. With
    /// <paramref name="crashes"/> a store that keeps its binary is killed.
    /// </summary>
    private async Task<long> RollAsync(
        KvClient client, (LocalCluster From, LocalCluster To, int Store)[] restarts, bool crashes = false)
    {
        var load = new PauseLoad(client, Regions, writersPerRegion: 2);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(Token);
        Task writing = load.RunAsync(stop.Token);
        await load.WaitForAllWritersAsync();
        long longestMs = 0;
        foreach ((LocalCluster from, LocalCluster to, int store) in restarts)
        {
            load.Begin();
            using var stalls = new StallMeter();
            if (crashes && from == to)
            {
                await from.Stores[store].KillAsync(Token);
            }

            from.Stores[store].Terminate();
            await from.Stores[store].WaitAsync(Patience);
            to.Stores[store].Start();
            await to.Stores[store].WaitForReadyzAsync();
            output.WriteLine(
                $"{to.Stores[store].Name}: longest pause {load.LongestMs} ms, {load.Written} writes, stalls "
                + $"{stalls.StalledMs} ms");
            longestMs = Math.Max(longestMs, load.LongestMs - stalls.StalledMs);
        }

        await load.WaitForAllWritersAsync();
        await stop.CancelAsync();
        await writing;
        Assert.Equal(0, load.Failed);
        return longestMs;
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
