using System.Diagnostics;
using System.Text.Json;
using Kv.Client;

namespace Kv.Cluster.Tests.Standby;

/// <summary>A primary, a standby of one store, and the two services as processes.</summary>
internal sealed class Sites(TestCluster primary, TestCluster standby, KvClient writer, KvClient reader)
    : IAsyncDisposable
{
    private readonly List<Process> _services = [];

    public TestCluster Primary => primary;

    public TestCluster Standby => standby;

    /// <summary>The client of the primary. It also reads that site after a switchover.</summary>
    public KvClient Writer => writer;

    /// <summary>The client of the standby. It can write there as the services do.</summary>
    public KvClient Reader => reader;

    public string PrimarySeeds => string.Join(',', primary.Seeds);

    /// <summary>The standby's come first.</summary>
    public string BothSeeds => string.Join(',', [.. standby.Seeds, .. primary.Seeds]);

    public static async Task<Sites> StartAsync(int stores = 1, int regions = 4, params string[] settings)
    {
        TestCluster[] both =
            await Task.WhenAll(
                TestCluster.StartAsync(stores, regions, settings), TestCluster.StartAsync(1, 2, settings));
        return await ConnectAsync(both[0], both[1]);
    }

    public static async Task<Sites> ConnectAsync(TestCluster primary, TestCluster standby)
    {
        KvClient writer = await KvClient.ConnectAsync(
            new KvClientOptions { Seeds = primary.Seeds, OperationTimeout = TimeSpan.FromMinutes(2), AnySite = true });
        KvClientOptions service = writer.Options with { Seeds = standby.Seeds, IsStandbyService = true };
        return new Sites(primary, standby, writer, await KvClient.ConnectAsync(service));
    }

    /// <summary>Every key outside the standby's own, with its value, and whether it has a TTL.</summary>
    public static async Task<List<string>> RowsAsync(IAsyncEnumerable<KeyValueEntry> rows) => await rows
        .Where(row => !row.KeyText.StartsWith("kvctl/standby/", StringComparison.Ordinal))
        .Select(row => $"{row.KeyText}={(row.Value.Length > 99 ? $"{row.Value.Length} bytes" : row.ValueText)}"
            + (row.TimeToLive is null ? "" : " (TTL)"))
        .ToListAsync();

    /// <summary>Runs a subcommand of kvctl standby on the standby.</summary>
    public Task<KvctlResult> RunAsync(params string[] words) =>
        KvctlProcess.RunAsync(standby.Seeds, ["standby", .. words, "--timeout", "1m"]);

    public async Task InitAsync() => (await RunAsync("init", "--primary", PrimarySeeds)).Succeeded();

    /// <summary>Sets the pair up, waits for the first copy, and returns the service send.</summary>
    public async Task<Process> FollowAsync(params string[] applyOptions)
    {
        await InitAsync();
        Process send = StartSend();
        StartApply(applyOptions);
        await WaitReceivedAsync();
        return send;
    }

    public Process StartSend() => Start(standby.Seeds, "send", "--primary", PrimarySeeds, "--pause-percent", "20");

    public Process StartApply(params string[] options) => Start(standby.Seeds, ["apply", .. options]);

    public Process Start(IReadOnlyList<string> seeds, params string[] words) => StartWith(Programs.KvCtl, seeds, words);

    public Process StartWith(string kvctl, IReadOnlyList<string> seeds, params string[] words)
    {
        Process service = KvctlProcess.Start(kvctl, seeds, ["standby", .. words]);
        var log = new System.Collections.Concurrent.ConcurrentQueue<string?>();
        service.ErrorDataReceived += (_, line) => log.Enqueue(line.Data);
        service.BeginErrorReadLine();
        TestScope.Current.OnFailure($"log of {words[0]} {service.Id}", () => string.Join('\n', log.TakeLast(20)));
        _services.Add(service);
        return service;
    }

    public async Task<JsonElement> StatusAsync() =>
        JsonDocument.Parse((await RunAsync("status", "-o", "json")).Succeeded().Output).RootElement;

    /// <summary>Writes a key, and waits until the standby has received it.</summary>
    public async Task WaitReceivedAsync()
    {
        await writer.PutAsync("mark", Guid.NewGuid().ToString());
        long now = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        for (int step = 0; step < 2; step++)
        {
            // The first step after now may have opened its view just before.
            await Wait.UntilAsync(async () =>
                (await StatusAsync()).GetProperty("received_unix_ms") is { ValueKind: JsonValueKind.Number } time
                    && time.GetInt64() > now ? null : "not received");
            now = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
            await writer.DeleteAsync("mark");
            await writer.PutAsync("mark", "");
        }
    }

    public Task WaitEqualAsync() => Wait.UntilAsync(async () =>
    {
        List<string> expected = await RowsAsync(writer.ScanAsync());
        List<string> actual = await RowsAsync(reader.ScanAsync());
        return expected.SequenceEqual(actual)
            ? null
            : $"lacks {expected.Except(actual).FirstOrDefault()}, has {actual.Except(expected).FirstOrDefault()}";
    });

    public async ValueTask DisposeAsync()
    {
        foreach (Process service in _services)
        {
            service.Kill();
            await service.WaitForExitAsync();
            service.Dispose();
        }

        await writer.DisposeAsync();
        await reader.DisposeAsync();
        await primary.DisposeAsync();
        await standby.DisposeAsync();
    }
}
