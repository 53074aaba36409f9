// Owns who hears the signals that end the process: Program alone. Each port is a web host of its own, and by default
// each of those listens for SIGTERM too and ends its streams at once. But over these the leaderships of this store are
// handed over first, and its clients hear who leads now.
using System.Diagnostics.Metrics;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Kv.Server.Ports;

/// <summary>The web host of one port.</summary>
internal static class PortHost
{
    /// <summary>Of a host that has only Kestrel and ignores signals: it stops when it is told to.</summary>
    public static WebApplicationBuilder NewBuilder(IMeterFactory? meters)
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.Services.AddSingleton<IHostLifetime, ToldLifetime>();
        builder.WebHost.UseKestrelCore();
        if (meters is not null)
        {
            builder.Services.AddSingleton(meters);
        }

        builder.Services.AddSingleton<IMemoryPoolFactory<byte>, LargeBlockPoolFactory>();
        return builder;
    }

    private sealed class ToldLifetime : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
