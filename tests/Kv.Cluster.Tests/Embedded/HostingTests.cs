using System.Net;
using System.Net.Sockets;
using Kv.Client;
using Kv.Client.Testing;
using Kv.Embedded;
using Kv.Os;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging.Abstractions;

namespace Kv.Cluster.Tests.Embedded;

/// <summary>How one application starts, supervises and stops its store.</summary>
public sealed class HostingTests : IDisposable
{
    private const int Interrupt = 2;
    private const int Kill = 9;
    private const int Terminate = 15;

    private readonly TemporaryFolder _folder = new();
    private readonly List<PortClaim> _claims = [];
    private readonly int _port;

    public HostingTests() => _port = ClaimPorts();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        _claims.ForEach(static claim => claim.Dispose());
        _folder.Dispose();
    }

    [Fact]
    public async Task Development_NeedsNoSettings_AndItsStoreOutlastsTheHostedServices()
    {
        int store;
        var first = new Application(
            _folder.Path, "Development", services: static all => all.AddHostedService<WritesFirstAndLast>());
        await using (first)
        {
            await first.StartAsync();
            await first.WaitReadyAsync();
            store = first.StoreProcess!.Value;
            Assert.Matches("Information Kv.Embedded.Store.server: kvserver .*: serving", first.Log);
        }

        Assert.Contains("stopped: asked to stop", first.Log);
        Assert.False(Directory.Exists($"/proc/{store}"));
        await using var second = new Application(_folder.Path, "Development");
        Assert.Equal(
            ["disposed", "starting", "stopped"],
            await second.Client.ScanPrefixAsync("", Token).Select(static row => row.KeyText).ToListAsync(Token));
        Assert.True(File.Exists(_folder[".kvstore/.gitignore"]));
    }

    [Theory]
    [InlineData("", "needs KvStore:Data and KvStore:Self and KvStore:Members")]
    [InlineData("KvStore:Data=kv KvStore:Members=a,b,c", "needs KvStore:Self:")]
    [InlineData("KvStore:Data=kv KvStore:Self=a KvStore:Members=a,b", "KvStore:Members has 2 entries")]
    [InlineData("KvStore:Data=kv KvStore:Self=a KvStore:Members=a,b,B", "names b:7400 more than once")]
    [InlineData("KvStore:Data=kv KvStore:Self=a KvStore:Members=a:65534", "a port from 1 to 65533")]
    [InlineData("KvStore:Data=kv KvStore:Self=a KvStore:Members=a,b:x,c", "'b:x' is neither a host nor host:port")]
    [InlineData("KvStore:Data=kv KvStore:Self=a KvStore:Members=a:1,a:11,a:21", "fits several members")]
    [InlineData("KvStore:Data=kv KvStore:Self=a.invalid KvStore:Members=a.invalid", "without TLS: set tls.certificate")]
    [InlineData("KvStore:Data=kv KvStore:Self=a:1 KvStore:Members=a:1,a:3,a:21", "a:1 is too close to another member")]
    [InlineData("MEMBER KvStore:Listen:Client=127.0.0.1:9", "KvStore:Listen:client is 127.0.0.1:9, but")]
    [InlineData("MEMBER KvStore:FinalizeVersion=yes", "KvStore:FinalizeVersion is 'yes'")]
    [InlineData("MEMBER KvStore:Memory:Bytes=1", ": KvStore:Memory:Bytes is not a setting")]
    [InlineData("MEMBER kvstore:memory:bytesmax=1", "memory:bytesmax cannot be 1")]
    [InlineData("MEMBER KvStore:Data=/proc/kv", "/proc/kv", "(exit code 3)")]
    [Sweep(QuickRows = 2)]
    public async Task WrongSetting_FailsTheStartWithItsCause(string settings, params string[] causes)
    {
        string member = Application.Member(_port, _port, ClaimPorts(), ClaimPorts());
        await using var application = new Application(_folder.Path, "Production", settings.Replace("MEMBER", member));

        await FailsAsync(application, causes);
    }

    [Fact]
    [Sweep]
    public async Task PortInUse_FailsTheStartWithItsCause()
    {
        using var taken = new TcpListener(IPAddress.Loopback, _port + 1);
        taken.Start();
        await using var application = new Application(_folder.Path, "Production", Application.Member(_port, _port));

        await FailsAsync(application, $"127.0.0.1:{_port + 1}", "in use");
    }

    [Theory]
    [InlineData("win-arm64", "kvserver", "no durable store for win-arm64, because RocksDB has no library")]
    [InlineData("linux-arm64", "absent", "reference the package KvStore.Embedded.linux-arm64")]
    [InlineData("linux-x64", "kvserver", "lacks the execute bit")]
    public async Task PlatformWithoutAStore_FailsTheStartWithItsCause(string name, string program, string cause)
    {
        await File.WriteAllTextAsync(_folder["kvserver"], "", Token);
        await using var application = new Application(
            _folder.Path, "Production", Application.Member(_port, _port),
            all => all.AddSingleton(new Platform(name, _folder[program])));

        await FailsAsync(application, cause);
    }

    [Fact]
    [Sweep]
    public async Task Development_OnAnotherSystem_WarnsAndUsesMemory()
    {
        await using var application = new Application(
            _folder.Path, "Development", services: static all => all.AddSingleton(new Platform("win-arm64", "")));
        await application.StartAsync();

        Assert.Equal(1, await application.Client.AddAsync("a", Token));
        Assert.Contains("Warning Kv.Embedded: KvStore has no durable store for win-arm64", application.Log);
    }

    [Fact]
    [Sweep]
    public async Task ConnectionString_OrAnInstanceThatIsNoMember_RunsOnlyAClient()
    {
        await using KvTestCluster cluster = await KvTestCluster.StartAsync(1, cancellationToken: Token);
        await using var separate = new Application(
            _folder.Path, "Production", $"{Application.Member(_port, _port)} ConnectionStrings:Kv={cluster.Seeds}");
        await using var fourth = new Application(
            _folder.Path, "Production", $"KvStore:Data=kv KvStore:Self=shop-3 KvStore:Members:0={cluster.Seeds}");

        foreach (Application application in (Application[])[separate, fourth])
        {
            await application.StartAsync();
            await application.WaitReadyAsync();
            await application.Client.AddAsync("a", Token);
            Assert.Null(application.StoreProcess);
        }

        Assert.Equal("2", await cluster.Client.GetTextAsync("a", Token));
    }

    [Fact]
    [Sweep]
    public async Task Member_StartsWithoutAQuorum_IsNotReady_AndInheritsNoSettings()
    {
        Environment.SetEnvironmentVariable("KV_TEST_OF_THE_APPLICATION", "1");
        using var reserved = new Socket(SocketType.Stream, ProtocolType.Tcp);
        reserved.Bind(new IPEndPoint(IPAddress.Any, 0));
        int closed = ((IPEndPoint)reserved.LocalEndPoint!).Port - 1;
        await using var application = new Application(
            _folder.Path, "Production",
            $"{Application.Member(_port, _port)},127.0.0.2:{closed},127.0.0.3:{closed} KvStore:Labels:zone=a");

        await application.StartAsync();

        HealthReportEntry health = await application.StoreHealthAsync();
        Assert.Equal((HealthStatus.Unhealthy, "ready"), (health.Status, Assert.Single(health.Tags)));
        Assert.Contains("waiting for", health.Description);
        string[] variables = (await File.ReadAllTextAsync($"/proc/{application.StoreProcess}/environ", Token))
            .Split('\0');
        Assert.Contains("KV_MEMORY_BYTESMAX=512MiB", variables);
        Assert.Contains("KV_LABELS=zone=a,kvstore.upgrade-hold=embedded", variables);
        Assert.DoesNotContain("KV_TEST_OF_THE_APPLICATION=1", variables);
    }

    [Fact]
    [Long]
    public async Task Members_OfTwoClusters_DoNotStartIfAlone_AndAreOtherwiseNotReady()
    {
        int other = ClaimPorts();
        int[] trio = [_port, ClaimPorts(), ClaimPorts()];
        int[] ports = [_port, other, trio[1]];
        await using var third = new Application(_folder.Path, "Production", Application.Member(trio[1], trio));
        await using var fourth = new Application(_folder.Path, "Production", Application.Member(trio[2], trio));
        await using (var member = new Application(_folder.Path, "Production", Application.Member(_port, trio)))
        await using (var alone = new Application(_folder.Path, "Production", Application.Member(other, other)))
        {
            await Task.WhenAll(member.StartAsync(), third.StartAsync(), fourth.StartAsync(), alone.StartAsync());
            await Task.WhenAll(member.WaitReadyAsync(), third.WaitReadyAsync(), alone.WaitReadyAsync());
        }

        await using (var joining = new Application(_folder.Path, "Production", Application.Member(other, ports)))
        {
            Assert.Contains("single-store cluster", (await Record.ExceptionAsync(joining.StartAsync))?.Message);
        }

        await using var first = new Application(_folder.Path, "Production", Application.Member(ports[0], ports));
        await using var second = new Application(_folder.Path, "Production", Application.Member(other, other));
        await Task.WhenAll(first.StartAsync(), second.StartAsync());

        await Wait.UntilAsync(() => first.Log.Contains($":{ports[1]} belongs to another cluster"));
        await Wait.UntilAsync(async () => (await first.StoreHealthAsync()).Description is var why
            && why!.Contains("belongs to another cluster") ? null : why);
    }

    [Fact]
    [Sweep]
    public async Task Store_IgnoresSignalsToStop_AndIsRestartedAfterAKill_AlsoIfItsDirectoryIsUnusableForAWhile()
    {
        await using var application = new Application(_folder.Path, "Production", Application.Member(_port, _port));
        await application.StartAsync();
        int first = application.StoreProcess!.Value;
        Assert.True(UnixSignal.Send(first, Interrupt) && UnixSignal.Send(first, Terminate));
        await application.Client.PutAsync("a", "1", Token);
        Assert.Equal(first, application.StoreProcess);
        Assert.DoesNotContain("has exited", application.Log);

        // Without its directory, the only store must not bootstrap a new cluster.
        Directory.Move(_folder[$"kv{_port}"], _folder["away"]);
        Assert.True(UnixSignal.Send(first, Kill));
        await Wait.UntilAsync(() => application.Log.Contains("has lost its files", StringComparison.Ordinal));
        Assert.Contains("restart the application", (await application.StoreHealthAsync()).Description);
        Assert.Contains("ended by signal 9; it restarts in 0.1 s", application.Log);
        Assert.Matches("has lost its files.*it restarts in 0.2 s", application.Log);

        await File.WriteAllTextAsync(_folder[$"kv{_port}"], "", Token);
        await Wait.UntilAsync(() => application.Log.Contains("has exited with code 3", StringComparison.Ordinal));
        Assert.Equal(HealthStatus.Unhealthy, (await application.StoreHealthAsync()).Status);

        // In one step, or a store that is already starting would find no directory, and bootstrap a new cluster.
        File.CreateSymbolicLink(_folder["link"], _folder["away"]);
        await Faults.ShortProgram.RunAsync("mv", "-T", _folder["link"], _folder[$"kv{_port}"]);
        Assert.Equal("1", await application.Client.GetTextAsync("a", Token));
    }

    [Fact]
    [Long]
    public async Task Start_WaitsForTheStoreThatStillHasItsDirectory()
    {
        KvEmbeddedStore old = await OpenAsync();
        await old.Client.PutAsync("a", "1", Token);
        await using var application = new Application(_folder.Path, "Development", "KvStore:Data=kv");

        Task starting = application.StartAsync();
        await Wait.UntilAsync(() => starting.IsCompleted || application.Log.Contains("waiting up to 30 s"));
        await old.DisposeAsync();

        await starting;
        Assert.Equal("1", await application.Client.GetTextAsync("a", Token));
    }

    [Fact]
    [Long]
    public async Task DirectoryThatStaysLocked_FailsTheStartWithItsHolder()
    {
        await using KvEmbeddedStore old = await OpenAsync();

        InvalidOperationException error = await Assert.ThrowsAsync<InvalidOperationException>(OpenAsync);

        Assert.Contains($"in use by process {old.Supervisor.ProcessId}", error.Message);
    }

    /// <summary>The first port of a store. A claim that nobody keeps would end with the next collection.</summary>
    private int ClaimPorts()
    {
        _claims.Add(PortClaim.Take());
        return _claims[^1].Address.Port;
    }

    private static async Task FailsAsync(Application application, params string[] causes)
    {
        InvalidOperationException error = await Assert.ThrowsAsync<InvalidOperationException>(application.StartAsync);
        Assert.All(causes, cause => Assert.Contains(cause, error.Message, StringComparison.OrdinalIgnoreCase));
    }

    private Task<KvEmbeddedStore> OpenAsync() =>
        KvEmbeddedStore.OpenAsync(_folder["kv"], Application.Linux, NullLoggerFactory.Instance, Token);

    private sealed class WritesFirstAndLast(IKvClient kv) : IHostedLifecycleService, IAsyncDisposable
    {
        public async Task StartingAsync(CancellationToken token) => await kv.PutAsync("starting", "", token);

        public async Task StoppedAsync(CancellationToken token) => await kv.PutAsync("stopped", "", token);

        public async ValueTask DisposeAsync() => await kv.PutAsync("disposed", "");

        public Task StartAsync(CancellationToken token) => Task.CompletedTask;

        public Task StartedAsync(CancellationToken token) => Task.CompletedTask;

        public Task StoppingAsync(CancellationToken token) => Task.CompletedTask;

        public Task StopAsync(CancellationToken token) => Task.CompletedTask;
    }
}
