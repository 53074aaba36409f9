// Owns three stores with the smallest memory budget, and runs floods against them one after the other.
using System.Diagnostics;
using System.Text.RegularExpressions;
using Google.Protobuf;
using Kv.Client;
using Kv.Ctl.Playground;
using Kv.Protocol.V1;

namespace Kv.Cluster.Tests.Overload;

internal sealed class OverloadRun(TestCluster cluster, ITestOutputHelper output) : IDisposable
{
    public const int BudgetMiB = 512;

    /// <summary>Far beyond the time after which a store ends any request.</summary>
    private static readonly TimeSpan CaseTimeMax = TimeSpan.FromMinutes(3);

    /// <summary>Below the timeout of the bystander's requests to the frozen store.</summary>
    private static readonly TimeSpan FreezeTime = TimeSpan.FromSeconds(7);

    private readonly HttpClient _http = Flood.NewClient();
    private readonly List<string> _faults = [];
    private string? _root;
    private string? _flooder;
    private string? _other;
    private long _peakMiB;

    /// <summary>Whether input beyond a limit has to be rejected within a second.</summary>
    public bool JudgesTime { get; init; }

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>Regions keep their bounds, so that the bystander stays in the flooded one.</summary>
    public static TestCluster PrepareCluster() => TestCluster.Prepare(
        stores: 3, "--set", $"memory.bytesMax={BudgetMiB}MiB", "--set", "http.api=true", "--set",
        "placement.regionBytesMax=0", "--set", "placement.regionRequestsMax=0", "--set",
        "placement.regionKeysMax=0");

    public async Task BootstrapAsync()
    {
        cluster.Cluster.Start();
        IEnumerable<ReadOnlyMemory<byte>> spread =
            Enumerable.Range(1, Dataset.SpreadCount - 1).Select(static i => Dataset.SpreadKey(i).Memory);
        await cluster.Cluster.FoundAsync(
            [.. spread, "a"u8.ToArray(), "z"u8.ToArray()], Timeout.InfiniteTimeSpan, Token);
        await cluster.WaitReadyAsync();
        await KvctlAsync("scheduler", "pause", "balance-load");
    }

    public async Task TurnAccessControlOnAsync()
    {
        await KvctlAsync("role", "grant", "by", "write", "--prefix", "by/");
        await KvctlAsync("role", "grant", "all", "write", "--all");
        await KvctlAsync("role", "grant", "all", "delete-range", "--all");
        await KvctlAsync("role", "grant", "all", "view");
        _root = await KvctlAsync("user", "add", "root", "--role", "admin");
        _flooder = await KvctlAsync("user", "add", "flooder", "--role", "all", "--role", "monitor");
        _other = await KvctlAsync("user", "add", "other", "--role", "by", "--role", "monitor");
        string file = Path.Combine(cluster.Cluster.Folder, "root.token");
        await File.WriteAllTextAsync(file, _root, Token);
        await KvctlAsync("access", "mode", "on", "--token-file", file);
    }

    /// <summary>Runs all cases, restarts the stores, and returns everything that went wrong.</summary>
    public async Task<List<string>> RunAsync(IEnumerable<(Load Load, Reader Reader)> cases)
    {
        await using KvClient root = await ConnectAsync(_root, TimeSpan.FromMinutes(2));
        await using KvClient other = await ConnectAsync(_other, new KvClientOptions { Seeds = [] }.OperationTimeout);
        var data = new Dataset(root);
        await data.LoadAsync(Token);
        await using (var bystander = new Bystander(other, cluster.Stores, _other))
        {
            foreach ((Load load, Reader reader) in cases)
            {
                await RunAsync(load, reader, data, bystander);
            }

            output.WriteLine($"the bystander's p99: {bystander.Summary}");
        }

        for (int i = 0; i < cluster.Stores.Count; i++)
        {
            await cluster.KillAsync(i);
            cluster.Start(i);
        }

        await Task.WhenAll(cluster.Stores.Select(static store => store.WaitForReadyzAsync()));
        await data.LoadAsync(Token);
        _faults.AddRange(CheckStores(out _).Select(static fault => $"after the restart: {fault}"));
        output.WriteLine($"the peak of resident memory: {_peakMiB} MiB");
        return _faults;
    }

    public void Dispose() => _http.Dispose();

    private async Task RunAsync(Load load, Reader reader, Dataset data, Bystander bystander)
    {
        int leader = await PrepareAsync(load, data);
        byte[][] bodies =
            [.. Enumerable.Range(0, load.Variants).Select(variant => load.Body?.Invoke(data, variant) ?? [])];
        bodies = load.IsHttp ? bodies : Array.ConvertAll(bodies, Flood.Framed);
        var flood = new Flood(load, reader, load.NeedsAdministrator ? _root : _flooder);
        var watch = Stopwatch.StartNew();
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(Token);
        limit.CancelAfter(CaseTimeMax);
        await Task.WhenAll(
            load.FreezesFollower ? FreezeAsync((leader + 2) % cluster.Stores.Count) : Task.CompletedTask,
            flood.RunAsync(bodies, cluster.Stores, leader, limit.Token));
        double seconds = watch.Elapsed.TotalSeconds;
        (double p99Ms, string[] bystanderFaults) = bystander.Take();
        List<string> faults = [.. flood.Faults, .. bystanderFaults, .. CheckStores(out long peakMiB)];
        if (JudgesTime && load.Limit is not null && seconds > 1)
        {
            faults.Add("the rejection took more than a second");
        }

        string name = OverloadCases.NameOf(load, reader);
        output.WriteLine(
            $"{name}: {seconds:0.00} s, {peakMiB} MiB, p99 {p99Ms:0} ms, {flood.Outcomes} {string.Join("; ", faults)}");
        _faults.AddRange(faults.Select(fault => $"{name}: {fault}"));
        if (faults.Count > 0)
        {
            await PrintAbortsAsync();
        }

        foreach (LocalStoreProcess ended in cluster.Stores.Where(static store => !store.IsRunning))
        {
            ended.Start();
        }

        if (load.ReplacesValues)
        {
            await data.LoadAsync(Token);
        }
    }

    /// <summary>A caller sees only a reset when a store aborts its call as stalled.</summary>
    private async Task PrintAbortsAsync()
    {
        foreach (LocalStoreProcess store in cluster.Stores.Where(static store => store.IsRunning))
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, $"http://{store.Addresses.Http}/metrics");
            request.Headers.Authorization = _root is null ? null : new("Bearer", _root);
            using HttpResponseMessage response = await _http.SendAsync(request, Token);
            string metrics = await response.Content.ReadAsStringAsync(Token);
            output.WriteLine($"{store.Name}: {Regex.Match(metrics, @"kv_slow_clients_aborted_total \d+")}");
        }
    }

    private async Task FreezeAsync(int store)
    {
        cluster.Pause(store);
        await Task.Delay(FreezeTime, Token);
        cluster.Resume(store);
        await cluster.Stores[store].WaitForReadyzAsync();
    }

    /// <summary>Finds what the load's requests have to name, and returns the store that leads the region.</summary>
    private async Task<int> PrepareAsync(Load load, Dataset data)
    {
        await data.ReadRevisionsAsync(Token);
        int leader = 0;
        await Wait.UntilAsync(async () =>
        {
            leader = (leader + 1) % cluster.Stores.Count;
            return (await AskAsync(
                leader, new() { Get = new() { Key = Dataset.LargeKey(0), ExistsOnly = true } })).Error?.Message;
        });
        var routes = new RoutesRequest { StartKey = Dataset.LargeKey(0), FromStore = true, Limit = 1 };

        // Lookups of the previous flood may still fill the queue.
        await Wait.UntilAsync(async () =>
        {
            Response found = await AskAsync(leader, new() { Routes = routes });
            if (found.Routes?.Routes is not [var route, ..])
            {
                return $"{found}";
            }

            data.Region = route.Region;
            return null;
        });
        if (load.Command == Request.CommandOneofCase.ViewPage)
        {
            var open = new ViewStep { Kind = ViewStepKind.Open, ViewId = (ulong)Stopwatch.GetTimestamp() };
            Response opened = await AskAsync(leader, new() { RegionId = data.Region.Id, View = open });
            Assert.Null(opened.Error);
            data.View = (open.ViewId, opened.View.Index);
        }

        if (load.NeedsViewHandle)
        {
            data.ViewHandle = await OpenViewAsync(leader);
        }

        return leader;
    }

    private async Task<string> OpenViewAsync(int store)
    {
        using var request = new HttpRequestMessage(
            HttpMethod.Post, $"http://{cluster.Stores[store].Addresses.Http}/v1/views/open");
        request.Content = new StringContent("""{"prefix":"large/"}""");
        request.Headers.Authorization = _flooder is null ? null : new("Bearer", _flooder);
        using HttpResponseMessage response = await _http.SendAsync(request, Token);
        string body = await response.Content.ReadAsStringAsync(Token);
        Assert.True(response.IsSuccessStatusCode, body);
        return (string)System.Text.Json.Nodes.JsonNode.Parse(body)!["view"]!;
    }

    private async Task<Response> AskAsync(int store, Request request)
    {
        byte[] message = Flood.Framed(new PipelineRequest { Requests = { request } }.ToByteArray());
        using HttpResponseMessage response = await _http.SendAsync(
            Flood.GrpcCall(cluster.Seeds[store], "kv.v1.Kv/Pipeline", message, _root), Token);
        byte[] body = await response.Content.ReadAsByteArrayAsync(Token);
        return PipelineResponse.Parser.ParseFrom(body.AsSpan(5)).Responses[0];
    }

    /// <summary>Judges the stores since the last call.</summary>
    private List<string> CheckStores(out long peakMiB)
    {
        var faults = new List<string>();
        peakMiB = 0;
        foreach (LocalStoreProcess store in cluster.Stores)
        {
            if (!store.IsRunning)
            {
                faults.Add($"{store.Name} has ended: {store.LastLogLine()}");
                continue;
            }

            string line = File.ReadLines($"/proc/{store.ProcessId}/status")
                .Single(static line => line.StartsWith("VmHWM:", StringComparison.Ordinal));
            peakMiB = Math.Max(peakMiB, long.Parse(line.Split(' ', '\t')[^2], null) / 1024);

            // This makes the kernel forget the peak.
            File.WriteAllText($"/proc/{store.ProcessId}/clear_refs", "5");
            string? outOfMemory = store.LogLines(64 << 10).FirstOrDefault(
                static line => line.Contains("OutOfMemory", StringComparison.Ordinal));
            if (outOfMemory is not null
                && !_faults.Exists(fault => fault.Contains(outOfMemory, StringComparison.Ordinal)))
            {
                faults.Add($"{store.Name} ran out of memory: {outOfMemory}");
            }
        }

        _peakMiB = Math.Max(_peakMiB, peakMiB);
        if (peakMiB > BudgetMiB)
        {
            faults.Add($"a store had {peakMiB} MiB");
        }

        return faults;
    }

    private Task<KvClient> ConnectAsync(string? token, TimeSpan timeout) =>
        KvClient.ConnectAsync(
            new KvClientOptions { Seeds = cluster.Seeds, Token = token, OperationTimeout = timeout }, Token);

    private async Task<string> KvctlAsync(params string[] words)
    {
        KvctlResult result = await Kvctl.RunAsync(cluster.Seeds, [.. words, "-o", "plain"]);
        Assert.True(result.ExitCode == 0, result.Error);
        return result.Output.Trim();
    }
}
