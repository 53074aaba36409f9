using Microsoft.Extensions.Hosting;

namespace Kv.Embedded;

/// <summary>
/// Keeps the application from starting while its store runs. A restore needs an empty cluster, and an application that
/// fails at its start would take down the cluster in which the cause has to be repaired.
/// </summary>
internal sealed class StoreOnlyStart(HostedStore store, IHostApplicationLifetime lifetime) : IHostedLifecycleService
{
    public const string Key = "StoreOnly";

    public async Task StartingAsync(CancellationToken cancellationToken)
    {
        if (!store.IsStoreOnly)
        {
            return;
        }

        await Task.Delay(Timeout.Infinite, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (lifetime.ApplicationStopping.IsCancellationRequested)
        {
            // A host whose start is cancelled would end the process with an unhandled exception.
            await store.DisposeAsync().ConfigureAwait(false);
            Environment.Exit(0);
        }

        cancellationToken.ThrowIfCancellationRequested();
    }

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}
