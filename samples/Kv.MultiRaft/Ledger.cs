using Kv.Client;

namespace Kv.MultiRaft;

/// <summary>
/// The accounts, in partitions. appsettings.json gives each partition's prefix a region, and so a raft group, of its
/// own. Placement spreads their leaders over the instances.
/// </summary>
internal sealed class Ledger(IKvClient kv, ILogger<Ledger> log) : BackgroundService
{
    private const int PartitionCount = 6;

    public IReadOnlyList<Partition> Partitions { get; } =
        [.. Enumerable.Range(0, PartitionCount).Select(number => new Partition(kv.WithPrefix($"p/{number}/")))];

    /// <summary>Not by GetHashCode, which differs between processes.</summary>
    public Partition PartitionOf(string account) => Partitions[account.Sum(static letter => letter) % PartitionCount];

    protected override Task ExecuteAsync(CancellationToken stoppingToken) => Task.WhenAll(
        Partitions.Select(partition => Retries.RunAsync(partition.FollowAsync, log, stoppingToken)));
}
