using System.Collections.Concurrent;
using Kv.Client;
using Kv.Embedded;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Kv.Cluster.Tests.Embedded;

/// <summary>A host inside the test's process that calls <c>AddKvStore</c>, with the kvserver of this build.</summary>
internal sealed class Application : IAsyncDisposable, ILoggerProvider
{
    private readonly ConcurrentQueue<string> _log = new();
    private readonly IHost _host;

    /// <param name="settings">Pairs such as <c>KvStore:Data=kv</c>, separated by spaces.</param>
    public Application(
        string folder, string environment, string settings = "", Action<IServiceCollection>? services = null)
    {
        HostApplicationBuilder builder =
            Host.CreateEmptyApplicationBuilder(new() { EnvironmentName = environment, ContentRootPath = folder });
        builder.Configuration.AddCommandLine(["Kv:OperationTimeout=00:02:00", .. settings.Split(' ')]);
        builder.Logging.AddProvider(this);
        builder.Services.AddSingleton(Linux);
        services?.Invoke(builder.Services);
        builder.AddKvStore();
        _host = builder.Build();
        TestScope.Current.OnFailure($"log {GetHashCode()}", () => Log);
    }

    public static Platform Linux => new("linux-x64", Programs.KvServer);

    public IKvClient Client => _host.Services.GetRequiredService<IKvClient>();

    /// <summary>Null = no store process runs.</summary>
    public int? StoreProcess => _host.Services.GetRequiredService<HostedStore>().Supervisor?.ProcessId;

    public string Log => string.Join('\n', _log);

    /// <summary>The settings of one instance among members that have these client ports on loopback.</summary>
    public static string Member(int self, params int[] ports) =>
        $"KvStore:Data=kv{self} KvStore:Self=127.0.0.1:{self} "
        + $"KvStore:Members={string.Join(',', ports.Select(static port => $"127.0.0.1:{port}"))}";

    public Task StartAsync() => _host.StartAsync(TestContext.Current.CancellationToken);

    public async Task<HealthReportEntry> StoreHealthAsync()
    {
        HealthReport report = await _host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync(
            static check => check.Name == "kv-store", TestContext.Current.CancellationToken);
        return report.Entries["kv-store"];
    }

    public Task WaitReadyAsync() => Wait.UntilAsync(
        async () => await StoreHealthAsync() is { Status: not HealthStatus.Healthy } bad ? bad.Description : null);

    public async ValueTask DisposeAsync()
    {
        // A host whose start has failed in a constructor has nothing to stop.
        await Record.ExceptionAsync(() => _host.StopAsync());
        await ((IAsyncDisposable)_host).DisposeAsync();
    }

    ILogger ILoggerProvider.CreateLogger(string categoryName) => new Logger(_log, categoryName);

    void IDisposable.Dispose()
    {
    }

    private sealed class Logger(ConcurrentQueue<string> lines, string category) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception,
            Func<TState, Exception?, string> formatter) =>
            lines.Enqueue($"{logLevel} {category}: {formatter(state, exception)}");
    }
}
