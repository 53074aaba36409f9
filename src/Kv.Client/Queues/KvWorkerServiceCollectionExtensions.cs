using System.Diagnostics.CodeAnalysis;
using Kv.Client;
using Kv.Client.Queues;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Runs the worker of a <see cref="KvQueue"/> in a host.</summary>
public static class KvWorkerServiceCollectionExtensions
{
    /// <summary>Adds a worker that starts and stops with the host, and runs each job in a scope of its own.</summary>
    /// <typeparam name="THandler">The handler, which is registered as scoped unless it is registered.</typeparam>
    /// <param name="services">The services, which have an <see cref="IKvClient"/>.</param>
    /// <param name="queue">The queue's name.</param>
    /// <param name="configure">Sets the worker's options.</param>
    /// <param name="clientKey">The name of a keyed client; null = the default client.</param>
    /// <returns>The services.</returns>
    public static IServiceCollection AddKvWorker<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler>(
        this IServiceCollection services, string queue, Action<KvWorkerOptions>? configure = null,
        string? clientKey = null)
        where THandler : class, IKvJobHandler
    {
        var options = new KvWorkerOptions();
        configure?.Invoke(options);
        services.TryAddScoped<THandler>();
        return services.AddSingleton<IHostedService>(provider => new WorkerService<THandler>(
            new KvQueue(provider.GetRequiredKeyedService<IKvClient>(clientKey), queue),
            options.CheckedCopy(),
            provider.GetRequiredService<IServiceScopeFactory>(),
            provider.GetService<ILogger<KvQueue>>()));
    }

    private sealed class WorkerService<THandler>(
        KvQueue queue, KvWorkerOptions options, IServiceScopeFactory scopes, ILogger? log)
        : BackgroundService, IHostedLifecycleService
        where THandler : IKvJobHandler
    {
        /// <summary>The time for canceled handlers to return their jobs, after the host's own timeout.</summary>
        private static readonly TimeSpan ReleaseTime = TimeSpan.FromSeconds(2);

        private readonly CancellationTokenSource _abort = new();

        /// <summary>A handler that cannot be constructed fails the start, and not every job.</summary>
        public async Task StartingAsync(CancellationToken cancellationToken)
        {
            await using AsyncServiceScope scope = scopes.CreateAsyncScope();
            scope.ServiceProvider.GetRequiredService<THandler>();
        }

        public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        /// <summary>All workers stop taking jobs at once, although the host waits for one after another.</summary>
        public Task StoppingAsync(CancellationToken cancellationToken) =>
            base.StopAsync(new CancellationToken(canceled: true));

        public override async Task StopAsync(CancellationToken cancellationToken)
        {
            await base.StopAsync(cancellationToken).ConfigureAwait(false);
            if (ExecuteTask is { IsCompleted: false } working)
            {
                await _abort.CancelAsync().ConfigureAwait(false);
                await working.WaitAsync(ReleaseTime, CancellationToken.None)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }

        public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public override void Dispose()
        {
            base.Dispose();
            _abort.Dispose();
        }

        protected override Task ExecuteAsync(CancellationToken stoppingToken) =>
            QueueWorker.RunAsync(queue, HandleAsync, options, log, stoppingToken, _abort.Token);

        private async Task HandleAsync(KvJob job, CancellationToken cancellationToken)
        {
            await using AsyncServiceScope scope = scopes.CreateAsyncScope();
            await scope.ServiceProvider.GetRequiredService<THandler>().HandleAsync(job, cancellationToken);
        }
    }
}
