using System.Text;
using Kv.Client;
using Kv.Client.Admin;
using Kv.Ctl.Playground;
using Kv.Protocol.V1;

namespace Kv.Bench.Endurance;

/// <summary>Three new stores in a temporary directory, under a guard that kills one far beyond its budget.</summary>
internal sealed class EnduranceCluster : IAsyncDisposable
{
    public const int BudgetMebibytes = 512;

    private const double KillMebibytes = 1.5 * BudgetMebibytes;
    private const int GuardMs = 50;

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    private readonly LocalCluster _cluster;
    private readonly CancellationTokenSource _stop;

    // Keeps the guard away from a store that is being restarted.
    private readonly SemaphoreSlim _processes = new(1);
    private Task _guard = Task.CompletedTask;
    private KvClient? _client;
    private volatile string? _failure;

    private EnduranceCluster(string program, string[] settings, CancellationToken stop)
    {
        string[] all = [$"memory.bytesMax={BudgetMebibytes << 20}", "placement.leaderTransfersMax=0", .. settings];
        _cluster = LocalCluster.Open(
            Directory.CreateTempSubdirectory("kvbench-").FullName, storeCount: 3, program,
            ["--log-level", "warn", .. all.SelectMany(static setting => new[] { "--set", setting })]);
        _stop = CancellationTokenSource.CreateLinkedTokenSource(stop);
        Admin = new KvAdmin(_cluster.Seeds, Patience);
    }

    public IReadOnlyList<LocalStoreProcess> Stores => _cluster.Stores;

    public IKvClient Client => _client ?? throw new InvalidOperationException("the cluster has not started");

    public KvAdmin Admin { get; }

    /// <summary>Canceled when a store has ended, or the benchmark is interrupted.</summary>
    public CancellationToken Stop => _stop.Token;

    /// <summary>The most resident memory that any store has had since its last start.</summary>
    public double PeakMebibytes => Stores.Max(StoreMeter.PeakMebibytes);

    /// <summary>Runs the work on a cluster of its own. Returns why it failed, or null.</summary>
    public static async Task<string?> RunAsync(
        string program, string[] settings, Func<EnduranceCluster, Task> work, CancellationToken stop)
    {
        stop.ThrowIfCancellationRequested();
        await using var cluster = new EnduranceCluster(program, settings, stop);
        try
        {
            await cluster.StartAsync();
            await work(cluster);
            return cluster._failure;
        }
        catch (Exception cause) when (
            cause is KvException or LocalClusterException or InvalidDataException or OperationCanceledException)
        {
            stop.ThrowIfCancellationRequested();
            return cluster._failure ?? cause.Message;
        }
    }

    public Task<KvClient> ConnectAsync() =>
        KvClient.ConnectAsync(new KvClientOptions { Seeds = _cluster.Seeds, OperationTimeout = Patience }, Stop);

    /// <summary>Kills the stores with SIGKILL, and starts them again after <paramref name="meanwhile"/>.</summary>
    public async Task RestartAsync(IReadOnlyList<LocalStoreProcess> stores, Func<Task>? meanwhile = null)
    {
        await _processes.WaitAsync(Stop);
        try
        {
            await Task.WhenAll(stores.Select(store => store.KillAsync(Stop)));
            await (meanwhile?.Invoke() ?? Task.CompletedTask);
            stores.ToList().ForEach(static store => store.Start());
        }
        finally
        {
            _processes.Release();
        }

        await _cluster.WaitReadyAsync(Patience, Stop);
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _guard;
        await (_client?.DisposeAsync() ?? ValueTask.CompletedTask);
        await Admin.DisposeAsync();
        await Task.WhenAll(Stores.Select(static store => store.KillAsync(CancellationToken.None)));
        _cluster.Dispose();
        _stop.Dispose();
        _processes.Dispose();
        Directory.Delete(_cluster.Folder, recursive: true);
    }

    private async Task StartAsync()
    {
        _cluster.Start();
        _guard = GuardAsync();
        await _cluster.FoundAsync(
            [Encoding.UTF8.GetBytes(OtherRows.Prefix), Encoding.UTF8.GetBytes(Bystander.Prefix)], Patience, Stop);
        await _cluster.WaitReadyAsync(Patience, Stop);
        _client = await ConnectAsync();

        // A slow scan can hold up only the regions that the same store leads.
        RegionStatus[] regions = [.. (await Admin.RegionsAsync(Stop)).Where(static region => !region.System)];
        ulong leader = regions.Max(static region => region.LeaderStoreId);
        foreach (RegionStatus region in regions.Where(region => region.LeaderStoreId != leader))
        {
            await Admin.TransferLeaderAsync(region.Region.Id, leader, Stop);
        }
    }

    private async Task GuardAsync()
    {
        while (_failure is null && !Stop.IsCancellationRequested)
        {
            await Task.Delay(GuardMs, CancellationToken.None);
            await _processes.WaitAsync(CancellationToken.None);
            foreach (LocalStoreProcess store in Stores)
            {
                if (!store.IsRunning)
                {
                    _failure ??= $"{store.Name} has ended: {store.LastLogLine()}";
                }
                else if (StoreMeter.PeakMebibytes(store) is > KillMebibytes and var peak)
                {
                    _failure ??= $"{store.Name} was killed at {peak:F0} MiB, with a budget of {BudgetMebibytes}";
                    await store.KillAsync(CancellationToken.None);
                }
            }

            _processes.Release();
        }

        await _stop.CancelAsync();
    }
}
