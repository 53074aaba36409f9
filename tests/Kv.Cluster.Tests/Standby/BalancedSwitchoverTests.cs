using System.Collections.Concurrent;
using System.Diagnostics;
using Kv.Client;
using Kv.Cluster.Tests.Foreign;
using Kv.Cluster.Tests.Monitoring;

namespace Kv.Cluster.Tests.Standby;

/// <summary>
/// gRPC and HTTP callers follow the rules of docs/guide/retries.md behind HAProxy, which has its default settings and
/// checks /primaryz. They also discard responses, so that retries span a switchover.
/// </summary>
public sealed class BalancedSwitchoverTests(ITestOutputHelper output)
{
    private static readonly (string Mode, bool SpeaksGrpc)[] Listeners =
        [("tcp", true), ("tcp", false), ("http", true), ("http", false)];

    private readonly ConcurrentQueue<(string[] Keys, bool IsAcknowledged)> _writes = [];
    private readonly long[] _versionsRead = new long[Listeners.Length];
    private long _version;
    private int _readCount;

    [Long]
    [Fact]
    public Task Callers_ReadNoOverwrittenValue_AndNoWriteIsAppliedTwice() => RunAsync(count: 2);

    [Soak]
    [Fact]
    public Task Callers_RunThroughManySwitchovers() => RunAsync(TestVariables.Number("KV_TEST_SWITCHOVERS", 20));

    private async Task RunAsync(int count)
    {
        await using Sites sites = await Sites.StartAsync(1, 4, Examples.WithApi);
        using var folder = new TemporaryFolder();
        await sites.InitAsync();
        await using KvClient kv = await KvClient.ConnectAsync(
            new KvClientOptions { Seeds = sites.BothSeeds.Split(','), OperationTimeout = TimeSpan.FromMinutes(2) });
        await kv.PutAsync("version", "0");
        string[] addresses = await StartBalancerAsync(sites, folder);
        using var stop = new CancellationTokenSource();
        Task[] load =
        [
            .. addresses.Select((address, index) => ReadAsync(address, index, stop.Token)),
            .. addresses.SelectMany((address, index) => Enumerable.Range(0, 4).Select(writer =>
                WriteAsync(address, Listeners[index].SpeaksGrpc, isTransaction: writer % 2 == 0, stop.Token))),
        ];
        (TestCluster from, TestCluster to) = (sites.Primary, sites.Standby);
        for (int round = 0; round < count && !load.Any(task => task.IsCompleted); round++)
        {
            Watchdog.Current.ReachCount("switchovers", round, count);
            int listener = round % Listeners.Length;
            await WriteAcrossAsync(
                addresses[listener], Listeners[listener].SpeaksGrpc, () => SwitchAsync(sites, from, to));
            await kv.PutAsync("version", $"{_version + 1}");
            Interlocked.Increment(ref _version);
            await Wait.UntilAsync(() => _versionsRead.Min() == _version || load.Any(task => task.IsCompleted));
            (from, to) = (to, from);
            string[] back = ["standby", "init", "--primary", from.Seeds[0], "--replace", "--yes"];
            (await KvctlProcess.RunAsync(to.Seeds, back)).Succeeded();
        }

        await stop.CancelAsync();
        await Task.WhenAll(load);
        await JudgeAsync(kv);
    }

    private static async Task<string[]> StartBalancerAsync(Sites sites, TemporaryFolder folder)
    {
        Tools.Require("haproxy");
        string[] addresses = [.. Listeners.Select(_ => KvServerRun.FreeAddresses().Client)];
        List<string> lines = ["global", "  maxconn 200", "defaults", "  option httpchk GET /primaryz"];
        lines.AddRange(["  timeout connect 5s", "  timeout client 1h", "  timeout server 1h"]);
        foreach ((int index, (string mode, bool speaksGrpc)) in Listeners.Index())
        {
            string protocol = mode == "http" && speaksGrpc ? "proto h2" : "";
            lines.AddRange([$"listen both{index}", $"  mode {mode}", $"  bind {addresses[index]} {protocol}"]);
            lines.AddRange(new[] { sites.Primary, sites.Standby }.Select(site => site.Stores[0].Addresses).Select(
                (store, number) => $"  server site{number} {(speaksGrpc ? store.Client : store.Http)} {protocol} "
                    + $"check port {store.Http.Split(':')[1]} check-proto h1"));
        }

        await File.WriteAllLinesAsync(folder["haproxy.cfg"], lines);
        TestScope.Start(new ProcessStartInfo("haproxy", ["-q", "-db", "-f", folder["haproxy.cfg"]]));
        return addresses;
    }

    private static async Task SwitchAsync(Sites sites, TestCluster from, TestCluster to)
    {
        string[] primary = ["--primary", from.Seeds[0]];
        Process[] services =
            [sites.Start(to.Seeds, ["send", .. primary, "--pause-percent", "20"]), sites.Start(to.Seeds, "apply")];
        await Wait.UntilAsync(async () =>
            await Kvctl.RunAsync(to.Seeds, "standby", "status", "--lag-max", "1m") is { ExitCode: not 0 } late
                ? late.Error
                : null);
        (await KvctlProcess.RunAsync(to.Seeds, ["standby", "promote", .. primary, "--yes"])).Succeeded();
        Array.ForEach(services, service => service.Kill());
    }

    private async Task ReadAsync(string address, int index, CancellationToken stop)
    {
        using var caller = new BalancedCaller(address, Listeners[index].SpeaksGrpc);
        while (!stop.IsCancellationRequested)
        {
            long acknowledged = Interlocked.Read(ref _version);
            if (await caller.GetAsync("version") is (BalancedCaller.Succeeded, var value))
            {
                Assert.InRange(long.Parse(value), acknowledged, long.MaxValue);
                Interlocked.Exchange(ref _versionsRead[index], long.Parse(value));
                Interlocked.Increment(ref _readCount);
            }

            await Task.Delay(20, CancellationToken.None);
        }
    }

    private async Task WriteAsync(string address, bool speaksGrpc, bool isTransaction, CancellationToken stop)
    {
        using var caller = new BalancedCaller(address, speaksGrpc);
        while (!stop.IsCancellationRequested)
        {
            string id = $"{Guid.NewGuid():N}";
            string[] keys = isTransaction ? [$"0/{id}", $"z/{id}"] : [$"m/{id}"];
            _writes.Enqueue((keys, await TryWriteAsync(caller, keys)));
        }
    }

    /// <summary>Discards a write's response, and repeats the write after the switchover, at the new primary.</summary>
    private async Task WriteAcrossAsync(string address, bool speaksGrpc, Func<Task> switchOver)
    {
        string[] keys = [$"m/{Guid.NewGuid():N}"];
        (string key, long firstSent) = NewIdentity();
        await Wait.UntilAsync(async () =>
        {
            string kind = await SendAsync();
            (key, firstSent) = kind == "first_sent" ? NewIdentity() : (key, firstSent);
            return kind == BalancedCaller.Succeeded ? null : kind;
        });
        await switchOver();
        await Wait.UntilAsync(async () => await SendAsync() is not "first_sent" and var kind ? kind : null);
        _writes.Enqueue((keys, IsAcknowledged: true));

        // The balancer chooses a site for each new connection.
        async Task<string> SendAsync()
        {
            using var caller = new BalancedCaller(address, speaksGrpc);
            return await caller.AddAsync(keys, key, firstSent);
        }
    }

    private static (string, long) NewIdentity() =>
        ($"{Guid.NewGuid()}", DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());

    /// <summary>False = the write stays in doubt.</summary>
    private static async Task<bool> TryWriteAsync(BalancedCaller caller, string[] keys)
    {
        (string key, long firstSent) = NewIdentity();
        bool isInDoubt = false;
        while (true)
        {
            string kind = await caller.AddAsync(keys, key, firstSent);
            if (kind == BalancedCaller.Succeeded && isInDoubt)
            {
                return true;
            }

            if (kind == "first_sent" && isInDoubt)
            {
                return false;
            }

            if (kind == "first_sent")
            {
                (key, firstSent) = NewIdentity();
            }
            else
            {
                // The response of the first success is discarded.
                isInDoubt |= kind is BalancedCaller.Succeeded or BalancedCaller.InDoubt;
                Assert.Matches("^(ok|in_doubt|not_primary|unavailable|limited)$", kind);
            }

            await Task.Delay(100);
        }
    }

    private async Task JudgeAsync(KvClient kv)
    {
        Dictionary<string, string> rows =
            await kv.ScanAsync().ToDictionaryAsync(row => row.KeyText, row => row.ValueText);
        foreach ((string[] keys, bool isAcknowledged) in _writes)
        {
            string? sum = Assert.Single(keys.Select(key => rows.GetValueOrDefault(key)).Distinct());
            Assert.True(sum == "1" || (sum is null && !isAcknowledged), $"{keys[0]} is '{sum}' after one add of 1");
        }

        int doubts = _writes.Count(write => !write.IsAcknowledged);
        output.WriteLine($"{_version} switchovers, {_readCount} reads, {_writes.Count} writes, {doubts} in doubt");
        Assert.True(_writes.Count - doubts > _version, "no write of the load was acknowledged");
    }
}
