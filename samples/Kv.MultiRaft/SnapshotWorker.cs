using Kv.Client;

namespace Kv.MultiRaft;

/// <summary>Runs on every instance. The one that is elected takes the snapshots.</summary>
internal sealed class SnapshotWorker(IKvClient kv, Ledger ledger, ILogger<SnapshotWorker> log) : BackgroundService
{
    public const string Election = "worker";

    protected override Task ExecuteAsync(CancellationToken stoppingToken) =>
        Retries.RunAsync(stopping => kv.LeadAsync(Election, LeadAsync, stopping), log, stoppingToken);

    private async Task LeadAsync(KvLock leadership, CancellationToken lost)
    {
        log.LogInformation("this instance is the worker, with the fencing token {Token}", leadership.Token);
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(2));
        while (await timer.WaitForNextTickAsync(lost))
        {
            await Task.WhenAll(ledger.Partitions.Select(partition => partition.SnapshotAsync(lost)));
        }
    }
}
