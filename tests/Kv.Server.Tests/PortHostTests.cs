using System.Collections.Concurrent;
using Kv.Server.Hosting;
using Kv.Server.Options;
using Kv.Server.Ports;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Hosting.Internal;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Kv.Server.Tests;

/// <summary>A port that heard SIGTERM itself would end the streams over which leaderships are handed over.</summary>
public sealed class PortHostTests
{
    [Fact]
    public async Task HostOfAPort_DoesNotListenForSignals()
    {
        await using WebApplication application = PortHost.NewBuilder(meters: null).Build();

        Assert.IsNotType<ConsoleLifetime>(application.Services.GetRequiredService<IHostLifetime>());
    }

    [Fact]
    public async Task OtherHosts_BuiltWhileAStoreStarts_StillListenForSignals()
    {
        using var folder = new TestFolder();
        using var loggers = new HostBuildingLoggers();
        ServerOptions options = RunningServer.ReadOptions(folder.Path, TestPorts.Addresses(3)) with
        {
            Engine = EngineKind.Memory,
            WaitForInit = true,
        };

        await using (var store = EmbeddedStore.Start(options, loggers))
        {
            await await Task.WhenAny(store.Listening, store.Ended);
        }

        Assert.Equal([typeof(ConsoleLifetime)], loggers.Lifetimes.Distinct());
    }

    /// <summary>Builds a host whenever a logger is asked for: every port does that while it is opened.</summary>
    private sealed class HostBuildingLoggers : ILoggerFactory
    {
        public ConcurrentQueue<Type> Lifetimes { get; } = new();

        public ILogger CreateLogger(string categoryName)
        {
            using IHost host = Host.CreateEmptyApplicationBuilder(settings: null).Build();
            Lifetimes.Enqueue(host.Services.GetRequiredService<IHostLifetime>().GetType());
            return NullLogger.Instance;
        }

        public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

        public void Dispose()
        {
        }
    }
}
