using System.Net;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using Kv.Client;
using Kv.Cluster.Tests.Standby;

namespace Kv.Cluster.Tests.Sharing;

/// <summary>The commands of docs/operate/sharing.md, on a cluster that two applications use.</summary>
public sealed class SharingPageTests : IDisposable
{
    private static readonly string[] Page =
        File.ReadAllLines(Path.Combine(Programs.RepositoryRoot, "docs/operate/sharing.md"));

    private readonly TemporaryFolder _folder = new();
    private readonly HttpClient _http = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        _http.Dispose();
        _folder.Dispose();
    }

    [Fact]
    public async Task Quota_RejectsOnlyWhatAddsDataBelowItsPrefix_UntilSpaceIsFreed()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(3, 1, "--set", "http.api=true");
        await using KvClient client = await cluster.ConnectAsync();
        await RunAsync(cluster, "region split --key logs/5");
        await using KvLock held = await client.LockAsync("logs/lock", TimeSpan.FromMinutes(10), Token);
        await client.PutAsync("shop/1", "a", Token);
        await Task.WhenAll(
            Enumerable.Range(0, 10).Select(i => client.PutAsync($"logs/{i}/a", new byte[100_000], Token).AsTask()));
        Assert.StartsWith("logs/\t100", await ListAsync(cluster, Example("du")));
        Assert.Contains("logs/7/\t100008\t", await ListAsync(cluster, Example("du logs/")));
        await RunAsync(cluster, Example("quota set logs/ 10GiB"));
        await UntilAsync(async () => (await RunAsync(cluster, Example("quota list"))).StartsWith("logs/\t100"));

        await RunAsync(cluster, "quota set logs/ 900KB");

        foreach (string key in (string[])["logs/0/b", "logs/9/b"])
        {
            await UntilAsync(async () => await TryPutAsync(client, key) is not null);
        }

        KvDiskFullException error = (await TryPutAsync(client, "logs/9/c"))!;
        Assert.Equal(("logs/", false), (Encoding.UTF8.GetString(error.QuotaPrefix.Span), error.MaybeApplied));
        Assert.Contains("storage quota is 878.9 KiB", error.Message);
        string python = $"""
            import kvstore
            try:
                kvstore.Client("{cluster.Seeds[0]}").put("logs/9/c", "b")
            except kvstore.KvError as error:
                print(error.kind, type(error).__name__)
            """;
        Assert.Equal("disk_full KvError", (await Foreign.Examples.RunAsync("python", python, cluster.Stores)).Trim());
        await Assert.ThrowsAsync<KvDiskFullException>(async () => await client.TransactAsync(
            both =>
            {
                both.Put("shop/2", "b");
                both.Put("logs/0/c", "b");
                return Task.CompletedTask;
            },
            Token));
        using var body = new StringContent("b");
        using HttpResponseMessage response = await _http.PutAsync(UriOf(cluster, "v1/keys/logs/9/c"), body, Token);
        Assert.Equal(HttpStatusCode.InsufficientStorage, response.StatusCode);
        Assert.Contains("quota-reached", await RunAsync(cluster, "cluster check -o json"));
        Assert.Null(await TryPutAsync(client, "shop/3"));
        Assert.False(await client.ExistsAsync("shop/2", Token) || await client.ExistsAsync("logs/9/c", Token));
        ConditionalReceipt renewal =
            await client.TouchAsync("logs/lock", KvExpectation.Revision(held.Token), TimeSpan.FromMinutes(10), Token);
        Assert.True(renewal.Applied);

        await client.DeleteAsync("logs/0/a", Token);
        await client.DeleteAsync("logs/9/a", Token);

        await UntilAsync(async () => await TryPutAsync(client, "logs/9/c") is null);
        await RunAsync(cluster, Example("quota remove logs/"));
        Assert.Equal("", await RunAsync(cluster, Example("quota list")));
    }

    [Fact]
    [Sweep]
    public async Task Top_NamesAddressesAndThenUsers_AndDuNeedsTheRightToRead()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(3, 1);
        await UntilAsync(async () =>
        {
            await RunAsync(cluster, "put a b");
            return (await RunAsync(cluster, Example("top"))).Contains("\t127.0.0.1\t");
        });
        await RunAsync(cluster, "role grant logs write --prefix logs/");
        string ann = await AddUserAsync(cluster, "ann", "admin");
        string importer = await AddUserAsync(cluster, "importer", "logs");
        string watcher = await AddUserAsync(cluster, "watcher", "monitor");
        await RunAsync(cluster, $"access mode on {ann}");

        await RunAsync(cluster, $"user limit watcher --bytes 1.5mb {ann}");
        Assert.Contains("1500000", await RunAsync(cluster, $"user list -o json {ann}"));
        await RunAsync(cluster, $"{Example("user limit importer --requests 2000 --bytes 5MiB")} {ann}");

        await UntilAsync(async () =>
        {
            await RunAsync(cluster, $"put logs/1/a {new string('v', 50_000)} {importer}");
            await Kvctl.RunAsync(cluster.Seeds, ["get", "shop/1", .. importer.Split(' ')]);
            var callers = JsonElement.Parse(await RunAsync(cluster, $"top -o json {watcher}"));
            return callers.GetArrayLength() > 0 && callers[0].GetProperty("user").GetString() == "importer"
                && callers[0].GetProperty("rejections_per_second").GetInt64() > 0;
        });
        Assert.Contains("logs/1/", await RunAsync(cluster, $"du logs/ {importer}"));
        foreach (string denied in (string[])[$"du {importer}", $"du {watcher}", $"quota set logs/ 1GiB {watcher}"])
        {
            (await Kvctl.RunAsync(cluster.Seeds, denied.Split(' '))).FailedWith(1, "lacks");
        }

        Assert.DoesNotContain(Convert.ToHexStringLower("logs/"u8), await GetAsync(cluster, "sizes.json", "watcher"));
        Assert.Contains(Convert.ToHexStringLower("logs/"u8), await GetAsync(cluster, "sizes.json", "ann"));
    }

    [Fact]
    [Sweep]
    public async Task UpdatesOfOneKey_FromTenClients_CostAFewCommandsEach()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(1, 1);
        KvClient[] clients = await Task.WhenAll(Enumerable.Range(0, 10).Select(_ => cluster.ConnectAsync()));

        await Task.WhenAll(Enumerable.Range(0, 1_000)
            .Select(i => clients[i % clients.Length].IncrementAsync("visits", cancellationToken: Token).AsTask()));

        Assert.Equal("1000", await clients[0].GetTextAsync("visits", Token));
        string metrics = await _http.GetStringAsync(UriOf(cluster, "metrics"), Token);
        Assert.InRange(CommandCount(metrics), 1_000, 4_000);
        Assert.Contains("kv_caller_requests_total{user=\"\",address=\"127.0.0.1\"}", metrics);
        await Task.WhenAll(clients.Select(static client => client.DisposeAsync().AsTask()));
    }

    [Fact]
    [Sweep]
    public async Task WaitersOfOneLock_CostAFewCommandsEach()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(1, 1);
        await using KvClient client = await cluster.ConnectAsync();

        await Task.WhenAll(Enumerable.Range(0, 100).Select(async _ =>
        {
            await using KvLock held = await client.LockAsync("report", TimeSpan.FromMinutes(10), Token);
        }));

        Assert.InRange(CommandCount(await _http.GetStringAsync(UriOf(cluster, "metrics"), Token)), 200, 600);
    }

    [Fact]
    [Long]
    public async Task Quota_RejectsARestore_ButLetsAStandbyFollow()
    {
        await using Sites sites = await Sites.StartAsync(regions: 1);
        await sites.Writer.PutAsync("logs/1", "a", Token);
        await RunAsync(sites.Standby, "quota set logs/ 1");
        await sites.InitAsync();
        sites.StartSend();
        sites.StartApply();
        await UntilAsync(async () => (await RunAsync(sites.Standby, "quota list")).StartsWith("logs/\t7\t"));

        await sites.Writer.PutAsync("logs/2", "b", Token);
        await sites.WaitEqualAsync();

        await RunAsync(sites.Primary, $"backup {_folder["backup"]}");
        await sites.Writer.DeleteAsync("logs/2", Token);
        await RunAsync(sites.Primary, "quota set logs/ 1");
        await UntilAsync(async () => await TryPutAsync(sites.Writer, "logs/1") is not null);
        KvctlResult restore = await Kvctl.RunAsync(sites.Primary.Seeds, "restore", _folder["backup"], "--missing");
        Assert.Equal((1, true), (restore.ExitCode, restore.Error.Contains("quota reached")));
    }

    private static long CommandCount(string metrics)
    {
        string commands = metrics.Split('\n').Single(static line => line.StartsWith("kv_commands_total "));
        TestContext.Current.TestOutputHelper!.WriteLine(commands);
        return long.Parse(commands.Split(' ')[1]);
    }

    private static string Example(string command) =>
        Page.Select(line => line.TrimStart()).Single(line => line == $"kvctl {command}")["kvctl ".Length..];

    private static Task UntilAsync(
        Func<Task<bool>> holds, [CallerArgumentExpression(nameof(holds))] string what = "") =>
        Wait.UntilAsync(async () => await holds() ? null : what);

    private static Uri UriOf(TestCluster cluster, string path) =>
        new($"http://{cluster.Stores[0].Addresses.Http}/{path}");

    private static async Task<string> RunAsync(TestCluster cluster, string command) =>
        (await Kvctl.RunAsync(cluster.Seeds, [.. command.Split(' '), "--timeout=1m"])).Succeeded().Output;

    /// <summary>Without the totals before it.</summary>
    private static async Task<string> ListAsync(TestCluster cluster, string command)
    {
        string output = await RunAsync(cluster, command);
        return output[output.IndexOf("logs/", StringComparison.Ordinal)..];
    }

    private static async Task<KvDiskFullException?> TryPutAsync(KvClient client, string key) =>
        (KvDiskFullException?)await Record.ExceptionAsync(async () => await client.PutAsync(key, "b", Token));

    private async Task<string> AddUserAsync(TestCluster cluster, string name, string role)
    {
        await File.WriteAllTextAsync(_folder[name], await RunAsync(cluster, $"user add {name} --role {role}"), Token);
        return $"--token-file {_folder[name]}";
    }

    private async Task<string> GetAsync(TestCluster cluster, string page, string user)
    {
        _http.DefaultRequestHeaders.Authorization = new("Bearer", File.ReadAllText(_folder[user]).Trim());
        return await _http.GetStringAsync(UriOf(cluster, $"dashboard/{page}"), Token);
    }
}
