// Owns applications that are never restarted, and judges them: the order service of the samples, a writer, a mirror and
// a lock holder in .NET, and follower.py.
using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net.Http.Json;
using System.Text.Json;
using Kv.Client;
using Kv.Cluster.Tests.Foreign;
using Kv.Recipes.Orders;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;

namespace Kv.Cluster.Tests.Standby;

internal sealed class FollowingApplications(WebApplication service, KvClient kv, KvMirror mirror, Process python)
    : IAsyncDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private readonly ConcurrentQueue<string> _errors = [];
    private readonly ConcurrentQueue<Guid> _orders = [];
    private readonly ConcurrentQueue<string> _added = [];
    private readonly ConcurrentQueue<double> _pauses = [];
    private readonly ConcurrentQueue<ulong> _tokens = [];
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private Task _load = Task.CompletedTask;
    private int _staleCount;

    public int OrderCount => _orders.Count;

    public int LockCount => _tokens.Count;

    public static async Task<FollowingApplications> StartAsync(SecureSite[] sites)
    {
        OptionalTool.Require(PythonClientTests.Python.Value is not null, "python's gRPC is missing");
        IEnumerable<string> settings = sites.SelectMany((site, i) => new[]
        {
            $"--Kv:Sites:{i}:Seeds={site.Seeds}", $"--Kv:Sites:{i}:Tls:CaFile={site.Ca}",
            $"--Kv:Sites:{i}:TokenFile={site.TokenOf("app")}",
        });
        WebApplication service =
            OrderService.Build(["--urls=http://127.0.0.1:0", "--Logging:LogLevel:Default=None", .. settings]);
        await service.StartAsync();
        KvClient kv = await KvClient.ConnectAsync(
            new KvClientOptions { Sites = { sites[1].ForApplication, sites[0].ForApplication } });
        string[] arguments =
        [
            .. Examples.VariablesOf([]), PythonClientTests.Python.Value!, "tests/Kv.Cluster.Tests/Standby/follower.py",
            .. sites.SelectMany(site => new[] { site.Seeds, site.Ca, site.TokenOf("app") }),
        ];
        Process python = TestScope.Start(new ProcessStartInfo("env", arguments)
        {
            WorkingDirectory = Programs.RepositoryRoot,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
        });
        Assert.Equal("started", await python.StandardOutput.ReadLineAsync(TestContext.Current.CancellationToken));
        var applications = new FollowingApplications(service, kv, await kv.MirrorAsync("net/"), python);
        applications.Begin();
        return applications;
    }

    /// <summary>Ends the load, and returns its errors and its longest call in seconds.</summary>
    public async Task<(string[] Errors, double Pause)> JudgeAsync()
    {
        await _stop.CancelAsync();
        await _load;
        python.StandardInput.Close();
        JsonElement report = JsonDocument.Parse(await python.StandardOutput.ReadToEndAsync()).RootElement;
        int[] numbers = report.GetProperty("acknowledged").Deserialize<int[]>()!;
        IEnumerable<string> counted =
            _added.Concat(numbers.SelectMany(n => new[] { $"py/added/{n}", $"py/handled/{n}" }));
        Dictionary<string, string> rows = await kv.ScanAsync(new ScanOptions { Start = "net/", End = "py0" })
            .ToDictionaryAsync(row => row.KeyText, row => row.ValueText);

        Assert.NotEmpty(numbers);
        Assert.Empty(counted.Except(rows.Keys));
        Assert.DoesNotContain(rows, row => row.Value != "1");
        Assert.Equal(0, _staleCount + report.GetProperty("seen").GetProperty("stale").GetInt32());
        Assert.InRange(report.GetProperty("seen").GetProperty("LockLostError").GetInt32(), 1, int.MaxValue);
        Assert.Equal(_tokens.Order().Distinct(), _tokens);
        await mirror.SyncAsync();
        Assert.Equal(
            rows.Keys.Where(key => key[0] == 'n').Order(), mirror.Rows.Values.Select(row => row.KeyText).Order());
        foreach (Guid id in _orders)
        {
            await Wait.UntilAsync(async () => (await _http.GetFromJsonAsync<JsonElement>($"/orders/{id}"))
                .GetProperty("status").GetInt32() == 1 ? null : $"order {id} is not shipped");
        }

        return (
            [.. _errors, .. report.GetProperty("errors").Deserialize<string[]>()!],
            Math.Max(_pauses.Max(), report.GetProperty("pause").GetDouble()));
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _load;
        python.Kill();
        python.Dispose();
        await mirror.DisposeAsync();
        await kv.DisposeAsync();
        await service.StopAsync();
        await service.DisposeAsync();
        _http.Dispose();
        _stop.Dispose();
    }

    private void Begin()
    {
        _http.BaseAddress = new Uri(service.Urls.Single());
        Task holding = kv.LeadAsync("leader", (held, lost) =>
        {
            _tokens.Enqueue(held.Token);
            return Task.Delay(Timeout.Infinite, lost);
        }, _stop.Token);
        _load = Task.WhenAll(
            RepeatAsync(OrderAsync), RepeatAsync(AddAsync), holding.ContinueWith(_ => { }, TaskScheduler.Default));
    }

    private async Task RepeatAsync(Func<Task> call)
    {
        while (!_stop.IsCancellationRequested)
        {
            long began = Stopwatch.GetTimestamp();
            try
            {
                await call();
            }
            catch (Exception cause) when (cause is KvException or HttpRequestException)
            {
                _errors.Enqueue(cause.Message);
            }

            _pauses.Enqueue(Stopwatch.GetElapsedTime(began).TotalSeconds);
            await Task.Delay(50, CancellationToken.None);
        }
    }

    private async Task OrderAsync()
    {
        using HttpResponseMessage placed = await _http.PostAsync("/orders?customer=ann&item=tea", content: null);
        JsonElement order = await placed.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<JsonElement>();
        _orders.Enqueue(order.GetProperty("id").GetGuid());
    }

    /// <summary>The service's client reads what this one has written, so it must not stay at the old site.</summary>
    private async Task AddAsync()
    {
        string key = $"net/{Guid.NewGuid():N}";
        await kv.AddAsync(key);
        _added.Enqueue(key);
        _staleCount += await service.Services.GetRequiredService<IKvClient>().ExistsAsync(key) ? 0 : 1;
    }
}
