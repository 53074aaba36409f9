using System.Diagnostics;
using Grpc.Core;
using Kv.Client;
using Kv.Cluster.Tests.Packages;
using Kv.Protocol.V1;
using Kv.Rpc;
using Kv.Rpc.Client;

namespace Kv.Cluster.Tests.Security;

/// <summary>The examples of docs/operate/security.md on users and roles, typed into a shell.</summary>
[Long]
public sealed class AccessPageTests(ITestOutputHelper output) : IDisposable
{
    private const string Canary = "canary-value";

    private static readonly string Page =
        File.ReadAllText(Path.Combine(Programs.RepositoryRoot, "docs/operate/security.md"));

    private readonly TemporaryFolder _folder = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task ClosingAClusterUnderLoad_FailsNoPermittedRequest_AndLeaksNoSecret()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        await using TypedShell shell = Open(cluster);
        await RunAsync(shell, "kvctl region split --key shop/m && kvctl debug log-level trace");
        await RunAsync(shell, Example("user add ann"));
        await using KvClient cart = Connect(cluster, "cart.token");
        await using KvClient stranger = await cluster.ConnectAsync();
        using var stop = new CancellationTokenSource();
        Task<int[]> load = Task.WhenAll(Enumerable.Range(0, 4).Select(_ => LoadAsync(cart, stop.Token)));

        await RunAsync(shell, Example("mode audit"));
        await stranger.PutAsync("old/job", Canary, Token);
        await Wait.UntilAsync(() => ReadAll(cluster.Cluster.Folder, "audit.log").Contains("old/job"));
        Assert.Contains("administrator", await RunAsync(shell, "! KVCTL_TOKEN_FILE= kvctl access mode on"));
        await RunAsync(shell, Example("mode on"));
        var no = await Assert.ThrowsAsync<KvAccessDeniedException>(async () => await stranger.PutAsync("a", Canary));
        string oldToken = File.ReadAllText(_folder["cart.token"]).Trim();
        await RunAsync(shell, Example("--old-tokens") + Example("user limit") + Example("access apply"));
        File.Delete(_folder["ann.token"]);
        await RunAsync(shell, Example("access recover") + "kvctl config set placement.votersPerRegion 3");
        await stop.CancelAsync();
        Assert.Equal($"{(await load).Sum()}", await cart.GetTextAsync("shop/z", Token));

        Assert.Contains("\tann", await RunAsync(shell, "kvctl config show --history"));
        Assert.Contains("needs an administrator", await RunAsync(shell, "! kvctl user remove ann"));
        await RevokeAsync(cluster, cart);
        string shown = await RunAsync(
            shell,
            $"""
            kvctl debug bundle bundle.zip && python3 -m zipfile -e bundle.zip bundle && kvctl backup backup
            kvctl trace put shop/t {Canary} && kvctl access history && kvctl user list && cat backup/manifest.json
            curl -fsS --noproxy '*' -u "ann:$(cat ann.token)" http://{cluster.Stores[0].Addresses.Http}/metrics
            """);
        shown += ReadAll(cluster.Cluster.Folder, "audit.log") + ReadAll(cluster.Cluster.Folder, "store?.log")
            + ReadAll(_folder["bundle"], "*") + no + (cart.Options with { Token = oldToken });
        Assert.DoesNotMatch($"{Canary}|kvs?_[0-9a-f]{{64}}", shown);
        await using TestCluster open = await TestCluster.StartAsync(stores: 1, regions: 1);
        (await Kvctl.RunAsync(open.Seeds, "restore", _folder["backup"])).FailedWith(1, "--allow-open");
        (await Kvctl.RunAsync(open.Seeds, "restore", _folder["backup"], "--allow-open")).Succeeded();
        string manifest = File.ReadAllText(_folder["backup/manifest.json"]);
        File.WriteAllText(_folder["changed"], manifest.Replace("ann", "bob"));
        (await Kvctl.RunAsync(open.Seeds, "access", "apply", _folder["changed"])).FailedWith(2, "its checksum");
        (await Kvctl.RunAsync(open.Seeds, "access", "apply", _folder["backup/manifest.json"])).Succeeded();
        Assert.Contains("shop/", (await Kvctl.RunAsync(open.Seeds, "role", "list")).Output);
    }

    [Fact]
    public async Task PolicyFile_WithAnEmptyPrefix_IsAcceptedOnlyIfTheRoleHasThatGrant()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(stores: 1, regions: 1);
        string file = _folder["policy.json"];

        (await ApplyAsync("\"prefix\": \"\"")).FailedWith(2, "would give role app the right write on all keys");
        (await ApplyAsync("\"all\": true")).Succeeded();
        (await ApplyAsync("\"prefix\": \"\"")).Succeeded();

        async Task<KvctlResult> ApplyAsync(string keys)
        {
            await File.WriteAllTextAsync(
                file, $$$"""{"roles": {"app": {"grants": [{"right": "write", {{{keys}}} }]}}, "users": {} }""",
                TestContext.Current.CancellationToken);
            return await Kvctl.RunAsync(cluster.Seeds, "access", "apply", file);
        }
    }

    [Fact]
    public async Task ClosedFromTheStart_ItNamesAStoreThatIsDown_AndStaysClosedAfterARestart()
    {
        await using var cluster = TestCluster.Prepare(3);
        cluster.Cluster.Start();
        await using TypedShell shell = Open(cluster);
        await RunAsync(shell, Example("cluster init") + "export KVCTL_TOKEN_FILE=ann.token");
        await RunAsync(shell, "kvctl user add bob --role backup > bob.token && kvctl put a b");
        await cluster.KillAsync(2);
        Assert.Contains("have not confirmed", await RunAsync(shell, "! kvctl user remove bob"));

        await cluster.KillAsync(0);
        await cluster.KillAsync(1);
        cluster.Start(2);
        cluster.Start(1);

        Assert.Equal("b", await RunAsync(shell, "kvctl get a --timeout 1m"));
        (await Kvctl.RunAsync([cluster.Seeds[2]], "get", "a")).FailedWith(1, "access denied");
        (await Kvctl.RunAsync([cluster.Seeds[2]], "get", "a", "--token-file", _folder["bob.token"]))
            .FailedWith(1, "token is unknown");
    }

    private static string Example(string part) =>
        Page.Split("```bash\n").Skip(1).Select(rest => rest.Split("```")[0]).First(block => block.Contains(part));

    private static string ReadAll(string folder, string pattern) =>
        string.Concat(Directory.GetFiles(folder, pattern, SearchOption.AllDirectories).Select(File.ReadAllText));

    private static async Task<string> RunAsync(TypedShell shell, string lines)
    {
        string said = "";
        foreach (string line in lines.Split('\n', StringSplitOptions.RemoveEmptyEntries))
        {
            await shell.TypeAsync(line);
            said += await shell.RunAsync();
        }

        return said;
    }

    private static async Task<int> LoadAsync(KvClient cart, CancellationToken stop)
    {
        int count = 0;
        for (; !stop.IsCancellationRequested; count++)
        {
            await using KvLock held = await cart.LockAsync("shop/lock", new KvLockOptions { Fair = true }, Token);
            await cart.ScanPrefixAsync("shop/", Token).CountAsync(Token);
            await cart.TransactAsync(async order =>
            {
                await order.GetAsync("price/7");
                order.Put("shop/a", Canary);
                order.Add("shop/z", 1);
            }, Token);
            await Task.Delay(10, Token);
        }

        return count;
    }

    /// <summary>Quiet watches end, on every store.</summary>
    private async Task RevokeAsync(TestCluster cluster, KvClient cart)
    {
        var watch = new GrpcMethod<WatchRequest, WatchResponse>(KvReflection.Descriptor.Services[0], "Watch");
        var keys = WatchRequest.Parser.ParseJson("""{"startKey": "c2hvcC8=", "endKey": "c2hvcDA="}""");
        Metadata headers = [new("authorization", "Bearer " + File.ReadAllText(_folder["cart.token"]).Trim())];
        await using KvMirror mirror = await cart.MirrorAsync("shop/", cancellationToken: Token);
        List<Task> ends = [Wait.UntilAsync(() => mirror.Failure is KvAccessDeniedException)];
        List<GrpcChannel> channels = [.. cluster.Seeds.Select(seed => GrpcChannel.To(seed, new()))];
        foreach (GrpcChannel channel in channels)
        {
            var call = channel.Invoker.AsyncServerStreamingCall(watch.Method, null, new(headers), keys);
            Assert.True(await call.ResponseStream.MoveNext(Token));
            ends.Add(Assert.ThrowsAsync<RpcException>(() => call.ResponseStream.ReadAllAsync().CountAsync().AsTask()));
        }

        string[] asAnn = ["--token-file", _folder["ann.token"]];
        (await Kvctl.RunAsync(cluster.Seeds, ["user", "list", .. asAnn])).Succeeded();
        var clock = Stopwatch.StartNew();
        (await Kvctl.RunAsync(cluster.Seeds, ["user", "remove", "cart", .. asAnn])).Succeeded();
        await Task.WhenAll(ends);
        output.WriteLine($"all watches ended {clock.ElapsedMilliseconds} ms after the command began");
        await Assert.ThrowsAsync<KvAccessDeniedException>(async () => await cart.GetAsync("shop/a"));
        channels.ForEach(channel => channel.Dispose());
    }

    private KvClient Connect(TestCluster cluster, string file) => new(
        new KvClientOptions { Seeds = cluster.Seeds, TokenFile = _folder[file], OperationTimeout = new(0, 2, 0) });

    private TypedShell Open(TestCluster cluster) => new(_folder.Path, new Dictionary<string, string>
    {
        ["PATH"] = $"{Path.GetDirectoryName(Programs.KvCtl)}:{Environment.GetEnvironmentVariable("PATH")}",
        ["KVCTL_SEEDS"] = string.Join(',', cluster.Seeds),
        ["PEERS"] = string.Join(',', cluster.Stores.Select(store => store.Addresses.Peer)),
        ["DATA"] = Path.Combine(cluster.Cluster.Folder, cluster.Stores[0].Name),
    });
}
