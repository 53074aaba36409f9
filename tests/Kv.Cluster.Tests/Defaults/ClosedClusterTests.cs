using System.Net;
using System.Security.Cryptography;
using System.Text.Json;
using static Kv.Cluster.Tests.Defaults.ExposedStores;

namespace Kv.Cluster.Tests.Defaults;

/// <summary>Beyond loopback, a cluster is closed unless a setting says that it is open (Access law).</summary>
public sealed class ClosedClusterTests
{
    private const string Setting = "access.allowOpen";
    private const int Misconfigured = 2;
    private const int RejectedByCluster = 6;

    /// <summary>A second store then gets no replica, so placement stays on the first.</summary>
    private static readonly string[] OnePeer =
        ["--set", "placement.votersPerRegion=1", "--set", "placement.peerMovesMax=0"];

    [Fact]
    public async Task LoneStore_ExitsWithoutAnAdministrator_AndWithOneDeniesStrangers()
    {
        await using ExposedStores stores = await PrepareAsync(1);
        await (await stores.StartAsync(0)).RefusedAsync(Misconfigured, Setting, "cluster.adminTokenFile");

        await stores.StartAsync(0, stores.AdminToken);

        await AssertClosedAsync(stores, 0);
        await AssertStaysOnAsync(stores, needyStore: 1);
    }

    [Fact]
    [Sweep]
    public async Task Founders_WithoutAnAdministrator_AllExit()
    {
        await using ExposedStores stores = await PrepareAsync(3);

        KvServerRun[] founders = await stores.StartAllAsync(stores.Founders);

        await Task.WhenAll(founders.Select(static founder => founder.RefusedAsync(Misconfigured, Setting)));
    }

    [Fact]
    [Sweep]
    public async Task Founders_WithAnAdministrator_DenyStrangers_AndAReplacementNeedsNoToken()
    {
        await using ExposedStores stores = await PrepareAsync(3);
        await stores.StartAllAsync([.. stores.Founders, .. stores.AdminToken]);
        await AssertClosedAsync(stores, 0, 1, 2);

        await stores.KillAsync(0);
        Directory.Delete(stores.DataOf(0), recursive: true);
        await stores.StartAsync(0, stores.Founders);

        await stores.WaitReadyAsync(0);
        Assert.Equal("value", (await stores.RunAsync(0, ["get", "key", .. stores.AsAdmin])).Succeeded().Output.Trim());
        await AssertClosedAsync(stores, 0);
    }

    [Fact]
    [Sweep]
    public async Task WaitingStores_RejectAnOpenInit_AndAcceptOneWithAnAdministrator()
    {
        await using ExposedStores stores = await PrepareAsync(3);
        KvServerRun[] waiting = await stores.StartAllAsync("--wait-init");
        await Task.WhenAll(waiting.Select(static store => store.SaysAsync("waiting for init")));
        string[] init = ["cluster", "init", "--founders", stores.Peers];

        AssertRejected(await stores.RunAsync(0, [.. init, "--dry-run"]), Setting);
        AssertRejected(await stores.RunAsync(0, init), Setting);
        Assert.Equal(HttpStatusCode.ServiceUnavailable, await stores.GetAsync(0, "v1/keys/key?timeout_ms=100"));

        (await stores.RunAsync(0, [.. init, "--admin", "ann", .. stores.AsAdmin])).Succeeded();
        await AssertClosedAsync(stores, 0, 1, 2);
    }

    [Fact]
    [Sweep]
    public async Task Join_IntoAnOpenCluster_IsRejected_AndLeavesNoStoreRecord()
    {
        await using ExposedStores stores = await PrepareAsync(2);
        await InitFirstAsync(stores);

        await (await stores.StartAsync(1, stores.JoinFirst)).RefusedAsync(RejectedByCluster, Setting);

        Assert.Single(await StoreIdsAsync(stores));
        await stores.StartAsync(1, [.. stores.JoinFirst, .. AllowOpen]);
        await stores.WaitReadyAsync(1);
        Assert.Equal(2, (await StoreIdsAsync(stores)).Length);
    }

    [Fact]
    [Sweep]
    public async Task AccessMode_StaysOn_ForAnotherStoreThanPlacements()
    {
        await using ExposedStores stores = await PrepareAsync(2);

        await StartMixedAsync(stores);

        await AssertStaysOnAsync(stores, (await StoreIdsAsync(stores, stores.AsAdmin)).Single(id => id != 1));
    }

    [Fact]
    [Sweep]
    public async Task Store_ThatWasDownWhileTheModeWasSwitchedOff_KeepsDenyingStrangers()
    {
        await using ExposedStores stores = await PrepareAsync(2);
        await StartMixedAsync(stores);
        await stores.KillAsync(1);

        // A restart forgets what the other store needs.
        await stores.StartAsync(0, ["--wait-init", .. AllowOpen, .. OnePeer]);
        await stores.WaitReadyAsync(0);
        (await stores.RunAsync(0, ["access", "mode", "off", .. stores.AsAdmin])).FailedWith(1, "change is recorded");
        KvServerRun returned = await stores.StartAsync(1, OnePeer);
        await returned.SaysAsync("still enforces the policy");
        await stores.WaitReadyAsync(1);

        Assert.Equal(HttpStatusCode.OK, await stores.GetAsync(0, "v1/keys/key"));
        Assert.Equal(HttpStatusCode.Unauthorized, await stores.GetAsync(1, "v1/keys/key"));
        Assert.Equal(HttpStatusCode.Unauthorized, await stores.GetAsync(1, "status"));
        await (await stores.StartAsync(1, OnePeer)).RefusedAsync(Misconfigured, Setting);
    }

    [Theory]
    [Sweep]
    [InlineData("off")]
    [InlineData("audit")]
    public async Task DirectoryOfAnOpenCluster_IsRejectedUnchanged_AndStartsWithTheSetting(string mode)
    {
        await using ExposedStores stores = await PrepareAsync(1);
        await stores.StartAsync(0, AllowOpen);
        await stores.WaitReadyAsync(0);
        (await stores.RunAsync(0, "put", "key", "value")).Succeeded();
        if (mode == "audit")
        {
            (await stores.RunAsync(0, ["user", "add", "ann", "--role", "admin"])).Succeeded();
            (await stores.RunAsync(0, "access", "mode", mode)).Succeeded();
        }

        await stores.KillAsync(0);
        string[] before = await HashesAsync(stores);

        await (await stores.StartAsync(0)).RefusedAsync(Misconfigured, Setting);

        string[] after = await HashesAsync(stores);
        await stores.StartAsync(0, AllowOpen);
        await stores.WaitReadyAsync(0);
        Assert.Equal("value", (await stores.RunAsync(0, "get", "key")).Succeeded().Output.Trim());
        Assert.Empty(before.Except(after).Concat(after.Except(before)));
    }

    [Fact]
    [Sweep]
    public async Task Store_ThatRequiresClientCertificates_NeedsNoSetting()
    {
        await using ExposedStores stores = await PrepareAsync(1);
        await stores.CertifyAsync("client", "app");

        await stores.StartAsync(0, "--set", "tls.clients=certificate");

        await stores.WaitReadyAsync(0);
        string[] asApp = ["--cert", stores["certs/app.crt"], "--key", stores["certs/app.key"]];
        (await stores.RunAsync(0, ["put", "key", "value", .. asApp])).Succeeded();
        Assert.Equal(HttpStatusCode.Forbidden, await stores.GetAsync(0, "v1/keys/key"));
    }

    /// <summary>A cluster of the first store, which allows an open one, and which others may join.</summary>
    private static async Task InitFirstAsync(ExposedStores stores, params string[] options)
    {
        await (await stores.StartAsync(0, ["--wait-init", .. AllowOpen, .. OnePeer])).SaysAsync("waiting for init");
        (await stores.RunAsync(0, ["cluster", "init", "--founders", stores.FirstPeer, .. options])).Succeeded();
        await stores.WaitReadyAsync(0);
    }

    /// <summary>A closed cluster in which only the second store needs access control.</summary>
    private static async Task StartMixedAsync(ExposedStores stores)
    {
        await InitFirstAsync(stores, ["--admin", "ann", .. stores.AsAdmin]);
        await stores.StartAsync(1, [.. stores.JoinFirst, .. OnePeer]);
        await AssertClosedAsync(stores, 0, 1);

        // A store that has confirmed a change has also told placement what it needs.
        int attempt = 0;
        await Wait.UntilAsync(async () =>
            await stores.RunAsync(0, ["role", "grant", $"role{attempt++}", "monitor", .. stores.AsAdmin])
                is not { ExitCode: 0, Error: "" } and var result ? result.Error : null);
    }

    private static async Task AssertClosedAsync(ExposedStores stores, params int[] which)
    {
        await stores.WaitReadyAsync(which);
        foreach (int store in which)
        {
            (await stores.RunAsync(store, ["put", "key", "value", .. stores.AsAdmin])).Succeeded();
            AssertRejected(await stores.RunAsync(store, "get", "key"), "access denied");
            AssertRejected(await stores.RunAsync(store, "user", "add", "eve", "--role", "admin"), "access denied");
            Assert.Equal(HttpStatusCode.Unauthorized, await stores.GetAsync(store, "v1/keys/key"));
        }
    }

    private static async Task AssertStaysOnAsync(ExposedStores stores, ulong needyStore)
    {
        foreach (string mode in (string[])["off", "audit"])
        {
            KvctlResult switched = await stores.RunAsync(0, ["access", "mode", mode, .. stores.AsAdmin]);
            AssertRejected(switched, Setting, $"store {needyStore} listens");
        }

        await AssertClosedAsync(stores, 0);
    }

    private static void AssertRejected(KvctlResult result, params string[] parts)
    {
        Assert.NotEqual(0, result.ExitCode);
        Assert.All(parts, part => Assert.Contains(part, result.Error, StringComparison.Ordinal));
    }

    private static async Task<ulong[]> StoreIdsAsync(ExposedStores stores, params string[] options)
    {
        KvctlResult list = await stores.RunAsync(0, ["store", "list", "-o", "json", .. options]);
        return [.. JsonElement.Parse(list.Succeeded().Output).EnumerateArray()
            .Select(static store => store.GetProperty("id").GetUInt64())];
    }

    /// <summary>Each name in the first store's directory, and a hash of its bytes.</summary>
    private static async Task<string[]> HashesAsync(ExposedStores stores)
    {
        string data = stores.DataOf(0);
        List<string> hashes = [.. Directory.GetDirectories(data, "*", SearchOption.AllDirectories)];
        foreach (string path in Directory.GetFiles(data, "*", SearchOption.AllDirectories))
        {
            await using FileStream file = File.OpenRead(path);
            byte[] hash = await SHA256.HashDataAsync(file, TestContext.Current.CancellationToken);
            hashes.Add($"{Path.GetRelativePath(data, path)} {Convert.ToHexString(hash)}");
        }

        return [.. hashes.Order(StringComparer.Ordinal)];
    }
}
