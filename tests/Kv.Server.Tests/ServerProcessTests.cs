using System.Net.Sockets;
using System.Text.Json;
using Grpc.Core;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Rpc;
using Kv.Server.Options;

namespace Kv.Server.Tests;

public class ServerProcessTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task OneStore_FoundsItself_Serves_AndIsTheSameAfterARestart()
    {
        RunningServer.SkipWithoutRocksDb();
        using var folder = new TestFolder();
        string[] addresses = TestPorts.Addresses(3);
        JsonElement first;
        await using (var server = new RunningServer(folder["data"], addresses))
        {
            await server.PutAsync("a", "1");
            Assert.Equal("1", await server.GetAsync("a"));
            Assert.Null(await server.GetAsync("b"));
            Assert.Equal((200, "ok\n"), await server.HttpAsync("/healthz"));
            Assert.Equal((200, "ready\n"), await server.HttpAsync("/readyz"));
            Assert.Equal(404, (await server.HttpAsync("/nonsense")).Code);
            first = JsonDocument.Parse((await server.HttpAsync("/status")).Body).RootElement;
            await server.UntilAsync(async () =>
            {
                // What the store itself must tell is missing while it is too busy for it.
                string metrics = (await server.HttpAsync("/metrics")).Body;
                return metrics.Contains("\nkv_ready 1\n", StringComparison.Ordinal)
                    && metrics.Contains("\nkv_regions 2\n", StringComparison.Ordinal) ? null : metrics;
            });
            Assert.Equal(2u, (await server.StatusAsync()).RegionCount);
            Assert.Equal(ExitCode.Stopped, await server.StopAsync());
        }

        await using (var server = new RunningServer(folder["data"], addresses))
        {
            Assert.Equal("1", await server.GetAsync("a"));
            JsonElement second = JsonDocument.Parse((await server.HttpAsync("/status")).Body).RootElement;
            Assert.Equal(first.GetProperty("clusterId").GetString(), second.GetProperty("clusterId").GetString());
            Assert.Equal(1, second.GetProperty("storeId").GetInt32());
            Assert.Equal(2, second.GetProperty("incarnation").GetInt32());
        }
    }

    [Fact]
    public async Task StoresOfOneProcess_TellTheirOwnMetrics()
    {
        using var folder = new TestFolder();
        string[] addresses = TestPorts.Addresses(6);
        await using var waiting = new RunningServer(
            RunningServer.ReadOptions(folder["a"], addresses[..3], "--engine", "memory") with { WaitForInit = true });
        await using var serving = new RunningServer(folder["b"], addresses[3..], "--engine", "memory");
        await serving.PutAsync("a", "1");

        foreach ((RunningServer server, RunningServer other, int ready) in
            new[] { (waiting, serving, 0), (serving, waiting, 1) })
        {
            string metrics = "";
            await server.UntilAsync(async () =>
            {
                metrics = (await server.HttpAsync("/metrics")).Body;
                return null;
            });
            string[] lines = metrics.Split('\n');
            Assert.Equal(
                $"kv_ready {ready}",
                Assert.Single(lines, line => line.StartsWith("kv_ready", StringComparison.Ordinal)));
            Assert.Contains(lines, line => IsKestrelOf(server, line));
            Assert.DoesNotContain(lines, line => IsKestrelOf(other, line));
        }

        static bool IsKestrelOf(RunningServer server, string line) =>
            line.StartsWith("kestrel_active_connections", StringComparison.Ordinal)
            && line.Contains($"server_port=\"{server.Options.ListenHttp.Port}\"", StringComparison.Ordinal);
    }

    [Fact]
    public async Task SplitsAndChangesOfPeers_AreCheckedByPlacement()
    {
        using var folder = new TestFolder();
        await using var server = new RunningServer(folder["data"], TestPorts.Addresses(3), "--engine", "memory");
        await server.PutAsync("a", "1");
        Assert.Equal(2u, (await server.StatusAsync()).RegionCount);

        var split = new SplitRegionRequest { DryRun = true };
        split.SplitKeys.Add(Google.Protobuf.ByteString.CopyFromUtf8("m"));
        SplitRegionResponse planned = await server.Channel.CallUnaryAsync(
            RunningServer.SplitRegion, split, cancellationToken: Token);
        ulong region = Assert.Single(planned.Regions).Region.Id;
        Assert.True(region > 1);

        split.Count = 3;
        RpcException refusal = await Assert.ThrowsAsync<RpcException>(() => server.Channel.CallUnaryAsync(
            RunningServer.SplitRegion, split, cancellationToken: Token).AsTask());
        Assert.Equal(StatusCode.InvalidArgument, refusal.StatusCode);

        var removal = new ChangePeersRequest { RegionId = region };
        removal.Changes.Add(new PeerChange { Kind = PeerChangeKind.Remove, StoreId = 1 });
        refusal = await Assert.ThrowsAsync<RpcException>(() => server.Channel.CallUnaryAsync(
            RunningServer.ChangePeers, removal, cancellationToken: Token).AsTask());
        Assert.Equal(
            (StatusCode.FailedPrecondition, $"the peer on store 1 is the last voter of region {region}"),
            (refusal.StatusCode, refusal.Detail));
    }

    /// <summary>It works, with reads that wait now and then; the operator should know why.</summary>
    [Theory]
    [InlineData("400", true)]
    [InlineData("800", false)]
    public async Task HeartbeatsMoreThanHalfALeaseApart_AreWarnedOf(string leaseMs, bool warns)
    {
        using var folder = new TestFolder();
        await using var server = new RunningServer(
            folder["data"], TestPorts.Addresses(3), "--engine", "memory", "--set", $"raft.leaseMs={leaseMs}");
        await server.PutAsync("a", "1");
        await server.StopAsync();
        Assert.Equal(warns, server.Said.Contains("heartbeats are 300 ms apart", StringComparison.Ordinal));
    }

    [Fact]
    public async Task MemoryEngine_Serves_AndForgets()
    {
        using var folder = new TestFolder();
        string[] addresses = TestPorts.Addresses(3);
        string? cluster;
        await using (var server = new RunningServer(folder["data"], addresses, "--engine", "memory"))
        {
            await server.PutAsync("a", "1");
            cluster = ClusterOf((await server.HttpAsync("/status")).Body);
            await server.StopAsync();
        }

        Assert.False(Directory.Exists(folder["data"]));
        await using (var server = new RunningServer(folder["data"], addresses, "--engine", "memory"))
        {
            Assert.Null(await server.GetAsync("a"));
            Assert.NotEqual(cluster, ClusterOf((await server.HttpAsync("/status")).Body));
        }
    }

    [Fact]
    public async Task ThreeStores_AreFoundedByOneInit_Serve_AndTakeInAFourth()
    {
        RunningServer.SkipWithoutRocksDb();
        using var folder = new TestFolder();
        string[] addresses = TestPorts.Addresses(12);
        RunningServer[] stores = [.. Enumerable.Range(0, 3).Select(i => Start(folder, addresses, i, "--wait-init"))];
        try
        {
            await stores[0].UntilAsync(async () => (await stores[0].HttpAsync("/readyz")).Code == 503 ? null
                : "not 503");
            var init = new InitRequest();
            init.Founders.AddRange([addresses[7], addresses[1], addresses[4]]);
            init.InitialSplitKeys.Add(Google.Protobuf.ByteString.CopyFromUtf8("m"));
            InitResponse founded = await InitAsync(stores[1], init);
            Assert.Equal((3u, 3), (founded.RegionCount, founded.Stores.Count));
            InitResponse again = await InitAsync(stores[2], init);
            Assert.Equal((founded.ClusterId, true), (again.ClusterId, again.Already));
            await AllUpAsync(stores, peerCount: 3);
            await using RunningServer fourth = Start(folder, addresses, 3, "--join", $"{addresses[1]},{addresses[4]}");
            ulong id = await JoinedAsync(fourth);
            Assert.True(id > 3);

            // With another folder it is another store.
            await fourth.StopAsync();
            await using RunningServer fifth =
                Start(folder, addresses, 3, "--data", folder["other"], "--join", addresses[1]);
            Assert.True(await JoinedAsync(fifth) > id);
        }
        finally
        {
            await Task.WhenAll(stores.Select(static store => store.DisposeAsync().AsTask()));
        }
    }

    [Fact]
    public async Task ChangeOfPeers_DuringWhichPlacementMoves_IsInDoubt()
    {
        RunningServer.SkipWithoutRocksDb();
        using var folder = new TestFolder();
        string[] addresses = TestPorts.Addresses(9);
        await using RunningServer first = Start(folder, addresses, 0, "--wait-init");
        await using RunningServer second = Start(folder, addresses, 1, "--wait-init");
        await using RunningServer third = Start(folder, addresses, 2, "--wait-init");
        RunningServer[] stores = [first, second, third];
        await FoundAsync(stores, addresses);

        // Each store is asked to remove itself from region 1. Only the one that runs placement begins that.
        int turn = 0;
        RpcException? failure = null;
        await first.UntilAsync(async () =>
        {
            RunningServer store = stores[turn++ % stores.Length];
            var removal = new ChangePeersRequest { RegionId = 1 };
            removal.Changes.Add(new PeerChange { Kind = PeerChangeKind.Remove, StoreId = await JoinedAsync(store) });
            failure = await Assert.ThrowsAsync<RpcException>(() => store.Channel.CallUnaryAsync(
                RunningServer.ChangePeers, removal, cancellationToken: Token).AsTask());
            return failure.Detail.Contains("placement moved", StringComparison.Ordinal) ? null : failure.Detail;
        });

        Assert.Equal(StatusCode.Unavailable, failure!.StatusCode);
    }

    [Fact]
    public async Task Merge_DuringWhichPlacementMoves_IsInDoubt()
    {
        RunningServer.SkipWithoutRocksDb();
        using var folder = new TestFolder();
        string[] addresses = TestPorts.Addresses(9);
        await using RunningServer first = Start(folder, addresses, 0, "--wait-init");
        await using RunningServer second = Start(folder, addresses, 1, "--wait-init");
        await using RunningServer third = Start(folder, addresses, 2, "--wait-init");
        RunningServer[] stores = [first, second, third];
        await FoundAsync(stores, addresses);

        // Only the store that runs placement splits. It then merges, and transfers the leadership of region 1.
        int turn = 0;
        RpcException? failure = null;
        await first.UntilAsync(async () =>
        {
            Rpc.Client.GrpcChannel store = stores[turn++ % stores.Length].Channel;
            var move = new TransferLeaderRequest { RegionId = 1, StoreId = await JoinedAsync(stores[turn % 3]) };
            var split = new SplitRegionRequest { SplitKeys = { Google.Protobuf.ByteString.CopyFromUtf8($"{turn}") } };
            SplitRegionResponse parts = await store.CallUnaryAsync(RunningServer.SplitRegion, split);
            var merge = new MergeRegionsRequest { RegionId = parts.Regions[1].Region.Id };

            Task merging = store.CallUnaryAsync(RunningServer.MergeRegions, merge).AsTask();
            await Record.ExceptionAsync(() => store.CallUnaryAsync(RunningServer.TransferLeader, move).AsTask());

            failure = (RpcException?)await Record.ExceptionAsync(() => merging);
            string outcome = failure?.Detail ?? "the merge ended first";
            return outcome.Contains("placement moved", StringComparison.Ordinal) ? null : outcome;
        });

        Assert.Equal(StatusCode.Unavailable, failure!.StatusCode);
    }

    /// <summary>Others could never reach it, and a living store must not be taken for lost.</summary>
    [Fact]
    public async Task StoreThatIsNotWhereItSays_IsNotTakenIn()
    {
        RunningServer.SkipWithoutRocksDb();
        using var folder = new TestFolder();
        string[] addresses = TestPorts.Addresses(10);
        await using RunningServer cluster = Start(folder, addresses, 0);
        await cluster.PutAsync("a", "1");
        await using RunningServer impostor = Start(
            folder, addresses, 1, "--join", addresses[1], "--set", $"advertise.peer={addresses[1]}");
        Assert.Equal(ExitCode.Refused, await impostor.EndAsync());
        Assert.Contains($"responds at {addresses[1]}: give the new store", impostor.Said, StringComparison.Ordinal);
        await using RunningServer hidden = Start(
            folder, addresses, 2, "--join", addresses[1], "--set", $"advertise.peer={addresses[9]}");
        string why = $"the new store does not respond at its address {addresses[9]}";
        await hidden.UntilAsync(() => Task.FromResult(
            hidden.Said.Contains(why, StringComparison.Ordinal) ? null : "not said yet: " + why));
        Assert.Single((await cluster.StatusAsync()).Stores);
    }

    /// <summary>However it is started, it must not found another cluster: clients would write to that one.</summary>
    [Theory]
    [InlineData("--wait-init")]
    [InlineData("--set", "cluster.founding=auto")]
    [Sweep(QuickRows = 1)]
    public async Task FounderThatLostItsFolder_IsRefusedByName(params string[] how)
    {
        RunningServer.SkipWithoutRocksDb();
        using var folder = new TestFolder();
        string[] addresses = TestPorts.Addresses(9);
        RunningServer[] stores = [.. Enumerable.Range(0, 3).Select(i => Start(folder, addresses, i, "--wait-init"))];
        try
        {
            await FoundAsync(stores, addresses);
            Assert.Equal(ExitCode.Stopped, await stores[2].StopAsync());
            Directory.Delete(folder["store2"], recursive: true);

            // It listens until the others call, however late that is.
            ServerOptions options = RunningServer.ReadOptions(folder["store2"], addresses[6..], how);
            await using RunningServer wiped = new(options with { ListenFirstMs = 30_000 });
            Assert.Equal(ExitCode.Refused, await wiped.EndAsync());
            Assert.DoesNotContain("serving", wiped.Said, StringComparison.Ordinal);
        }
        finally
        {
            await Task.WhenAll(stores.Select(static store => store.DisposeAsync().AsTask()));
        }
    }

    /// <summary>
    /// Row G5: a store that is older than the protocol in force is told nothing that it might not know, and hears of a
    /// split once it is updated.
    /// </summary>
    [Fact]
    public async Task G5_SplitBesideAStoreThatIsTooOld_IsKeptFromItByNameUntilItIsUpdated()
    {
        RunningServer.SkipWithoutRocksDb();
        using var folder = new TestFolder();
        string[] addresses = TestPorts.Addresses(9);
        RunningServer[] stores = [.. Enumerable.Range(0, 3).Select(i => Start(folder, addresses, i, "--wait-init"))];
        try
        {
            InitResponse founded = await FoundAsync(stores, addresses);
            Assert.Equal(ExitCode.Stopped, await stores[2].StopAsync());
            ulong id = IdAt(addresses[7]);
            await using (OlderStore older = await OlderStore.StartAsync(id, addresses[7]))
            {
                string why = $"protocol {ProtocolVersion.Newest} is active in the cluster, and the binary of store "
                    + $"{id} supports up to {OlderStore.Version}: upgrade store {id}";
                Assert.Equal(why, await older.CallAsync(founded.ClusterId, IdAt(addresses[1]), addresses[1]));
                Assert.Equal(2, await SplitAsync(stores[..2], "m"));
                foreach (RunningServer store in stores[..2])
                {
                    await store.UntilAsync(() => Task.FromResult(
                        store.Said.Contains(why, StringComparison.Ordinal) ? null : $"it has not called store {id}"));
                }

                Assert.Empty(older.Taken);
            }

            await using RunningServer updated = Start(folder, addresses, 2, "--wait-init");
            await AllUpAsync([updated, stores[0], stores[1]], peerCount: 3);

            ulong IdAt(string peer) => founded.Stores.Single(store => store.PeerAddress == peer).Id;
        }
        finally
        {
            await Task.WhenAll(stores.Select(static store => store.DisposeAsync().AsTask()));
        }
    }

    [Fact]
    public async Task PortInUse_IsRefusedByKeyAndAddress()
    {
        string[] addresses = TestPorts.Addresses(3);
        string[] parts = addresses[0].Split(':');
        using var holder = new TcpListener(System.Net.IPAddress.Loopback, int.Parse(parts[1]));
        holder.Start();
        StartException refusal = await RefusalAsync("nowhere", addresses, "--engine", "memory");
        Assert.Equal(ExitCode.Environment, refusal.ExitCode);
        Assert.Equal(
            $"listen.client {addresses[0]} is in use by another process: stop it or choose another port",
                refusal.Message);
    }

    [Theory]
    [InlineData("foreign", "holds notes.txt but no FORMAT: it is not a KvStore data directory")]
    [InlineData("newer", "has format 99, this binary supports up to 3: use a newer version")]
    [InlineData("damaged", "FORMAT is corrupt")]
    [InlineData("lost-engine", "cannot be used")]
    [InlineData("lost-log", "cannot be used")]
    [InlineData("file", "cannot be used")]
    [Sweep(QuickRows = 1)]
    public async Task FolderThatIsNotThisStores_IsRefusedByName_AndLeftAsItIs(string kind, string expected)
    {
        RunningServer.SkipWithoutRocksDb();
        using var folder = new TestFolder();
        string data = folder["data"];
        if (kind != "file")
        {
            Directory.CreateDirectory(data);
        }

        string[] addresses = TestPorts.Addresses(3);
        if (kind.StartsWith("lost", StringComparison.Ordinal))
        {
            await using var server = new RunningServer(data, addresses);
            await server.PutAsync("a", "1");
            await server.StopAsync();
        }

        switch (kind)
        {
            case "foreign":
                File.WriteAllText(Path.Combine(data, "notes.txt"), "mine");
                break;
            case "newer":
                File.WriteAllText(Path.Combine(data, "FORMAT"), "KvStore data folder, format 99\n");
                break;
            case "damaged":
                File.WriteAllText(Path.Combine(data, "FORMAT"), "KvStore data f");
                break;
            case "lost-engine":
                Directory.Delete(Path.Combine(data, "engine"), recursive: true);
                break;
            case "lost-log":
                Directory.Delete(Path.Combine(data, "log"), recursive: true);
                break;
            case "file":
                File.WriteAllText(data, "not a folder");
                break;
        }

        StartException refusal = await RefusalAsync(data, addresses);
        Assert.Equal(ExitCode.DataFolder, refusal.ExitCode);
        Assert.Contains(expected, refusal.Message, StringComparison.Ordinal);
        Assert.Contains(data, refusal.Message, StringComparison.Ordinal);
        Assert.DoesNotContain('\n', refusal.Message);
        Assert.True(kind != "foreign" || File.ReadAllText(Path.Combine(data, "notes.txt")) == "mine");
    }

    [Fact]
    public async Task FolderInUse_IsRefusedByName()
    {
        RunningServer.SkipWithoutRocksDb();
        using var folder = new TestFolder();
        await using var server = new RunningServer(folder["data"], TestPorts.Addresses(3));
        await server.PutAsync("a", "1");
        StartException refusal = await RefusalAsync(folder["data"], TestPorts.Addresses(3));
        Assert.Equal(ExitCode.DataFolder, refusal.ExitCode);
        Assert.Contains("the directory is in use by process", refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("127.0.0.1")]
    [InlineData("0.0.0.0")]
    public async Task HttpPort_RejectsForeignHostNames_ExceptInProbes(string listen)
    {
        using var folder = new TestFolder();
        string[] addresses = TestPorts.Addresses(3);
        ServerOptions options = RunningServer.ReadOptions(folder["data"], addresses, "--engine", "memory");
        await using var server = new RunningServer(options with
        {
            ListenHttp = new(System.Net.IPAddress.Parse(listen), options.ListenHttp.Port),
            AdvertiseHttp = options.HttpAddress,
            AllowOpen = true,
            HttpHosts = ["proxy.example"],
        });
        await server.PutAsync("a", "1");
        using var http = new HttpClient();

        foreach (string path in (string[])["status", "metrics", "dashboard/", "v1/keys/a", "v1/keys/../../healthz"])
        {
            Assert.Matches("^421 .*http.hosts", await GetAsync(path, "rebound.example"));
        }

        Assert.StartsWith("200 ", await GetAsync("status", "Proxy.Example:80"));
        Assert.StartsWith("200 ", await GetAsync("healthz", "rebound.example"));

        async Task<string> GetAsync(string path, string host)
        {
            var asWritten = new UriCreationOptions { DangerousDisablePathAndQueryCanonicalization = true };
            using var request =
                new HttpRequestMessage(HttpMethod.Get, new Uri($"http://{options.HttpAddress}/{path}", asWritten));
            request.Headers.Host = host;
            using HttpResponseMessage response = await http.SendAsync(request, Token);
            return $"{(int)response.StatusCode} {await response.Content.ReadAsStringAsync(Token)}";
        }
    }

    private static string? ClusterOf(string status) =>
        JsonDocument.Parse(status).RootElement.GetProperty("clusterId").GetString();

    private static RunningServer Start(TestFolder folder, string[] addresses, int i, params string[] more) =>
        new(folder[$"store{i}"], addresses[(3 * i)..((3 * i) + 3)], more);

    private static async Task<ulong> JoinedAsync(RunningServer store)
    {
        await store.UntilAsync(async () => (await store.HttpAsync("/readyz")).Code == 200 ? null : "not ready");
        return JsonDocument.Parse((await store.HttpAsync("/status")).Body).RootElement.GetProperty("storeId")
            .GetUInt64();
    }

    /// <summary>Founds a cluster of the three stores and waits until placement has heard of all.</summary>
    private static async Task<InitResponse> FoundAsync(RunningServer[] stores, string[] addresses)
    {
        InitResponse founded = await InitAsync(
            stores[0], new InitRequest { Founders = { addresses[1], addresses[4], addresses[7] } });
        await AllUpAsync(stores, peerCount: 2);
        return founded;
    }

    private static async Task<InitResponse> InitAsync(RunningServer store, InitRequest request)
    {
        InitResponse? response = null;
        await store.UntilAsync(async () =>
        {
            response = await store.Channel.CallUnaryAsync(RunningServer.Init, request, cancellationToken: Token);
            return null;
        });
        return response!;
    }

    /// <summary>Cuts the region that holds the key there, and says how many have come of it.</summary>
    private static async Task<int> SplitAsync(RunningServer[] stores, string key)
    {
        var split = new SplitRegionRequest();
        split.SplitKeys.Add(Google.Protobuf.ByteString.CopyFromUtf8(key));
        int count = 0;
        await stores[0].UntilAsync(async () =>
        {
            string last = "";
            foreach (RunningServer store in stores)
            {
                try
                {
                    SplitRegionResponse done = await store.Channel.CallUnaryAsync(
                        RunningServer.SplitRegion, split, cancellationToken: Token);
                    count = done.Regions.Count;
                    return null;
                }
                catch (RpcException e)
                {
                    last = e.Message;
                }
            }

            return last;
        });
        return count;
    }

    /// <summary>
    /// Asks every store until the one that runs placement has heard of all, each with so many peers.
    /// </summary>
    private static async Task AllUpAsync(RunningServer[] stores, uint peerCount)
    {
        await stores[0].UntilAsync(async () =>
        {
            string last = "";
            foreach (RunningServer store in stores)
            {
                try
                {
                    ClusterStatusResponse status = await store.Channel.CallUnaryAsync(
                        RunningServer.ClusterStatus, new ClusterStatusRequest(), cancellationToken: Token);
                    return status.Complete && status.RegionsWithoutLeader == 0 && status.RegionCount == peerCount
                        && status.Stores.Count == stores.Length
                        && status.Stores.All(store => store.State == StoreState.Up && store.PeerCount == peerCount)
                        ? null : status.ToString();
                }
                catch (RpcException e)
                {
                    last = e.Message;
                }
            }

            return last;
        });
    }

    private static async Task<StartException> RefusalAsync(string data, string[] addresses, params string[] more)
    {
        await using var server = new RunningServer(data, addresses, more);
        return await Assert.ThrowsAsync<StartException>(
            async () => await server.Running.WaitAsync(Token));
    }
}
