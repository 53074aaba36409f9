using System.Diagnostics;
using Google.Protobuf;
using Kv.Client;
using Kv.Protocol.V1;

namespace Kv.Bench.Endurance;

/// <summary>Measures how late a watch sees leases end among live sessions. A get would hasten their end.</summary>
internal sealed class LeaseScenario(EnduranceCluster cluster, EnduranceOptions options, Report report)
{
    private const int Leases = 5;
    private const double LateSecondsMax = 2;

    /// <summary>Spreads the leases over the period of a store's timers.</summary>
    private const int StaggerMs = 230;

    private static readonly TimeSpan TimeToLive = TimeSpan.FromSeconds(3);

    private readonly Rows _sessions = new(AgingLoad.Prefix, 16);
    private readonly long _count = options.Scaled(1_000_000);
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private int _round;

    /// <summary>When a new leader was first seen. It gives each lease its full TTL again.</summary>
    private TimeSpan _electedAt;

    /// <summary>Keeps all sessions in one region until the scenario splits it.</summary>
    public static string[] Settings => ["placement.regionKeysMax=0", "placement.regionRequestsMax=0"];

    public async Task RunAsync()
    {
        await MeasureAsync("on an empty cluster", static () => Task.CompletedTask);
        var forOneDay = new PutOptions { TimeToLive = TimeSpan.FromDays(1) };
        await _sessions.PutAsync(cluster.Client, 0, _count, cluster.Stop, forOneDay);
        await MeasureAsync($"beside {_count} sessions", static () => Task.CompletedTask);
        report.Figure("peak memory before the failover, MiB", cluster.PeakMebibytes, EnduranceCluster.BudgetMebibytes);
        await MeasureAsync("after a failover", FailOverAsync);
        var split = new SplitRegionRequest { SplitKeys = { ByteString.CopyFromUtf8(_sessions.Key(_count / 2)) } };
        await MeasureAsync("after a split", async () => await cluster.Admin.SplitRegionAsync(split, cluster.Stop));
        long live = await cluster.Client.ScanPrefixAsync(_sessions.Prefix, cluster.Stop)
            .LongCountAsync(row => row.TimeToLive > TimeToLive, cluster.Stop);
        Rows.Require(live == _count, $"{live} of {_count} sessions are left");
    }

    /// <summary>The leases begin before the change, and end after it.</summary>
    private async Task MeasureAsync(string when, Func<Task> change)
    {
        _round++;
        var leases = new List<(TimeSpan Began, Task<TimeSpan> End)>();
        for (int i = 0; i < Leases; i++)
        {
            await Task.Delay(StaggerMs, cluster.Stop);
            string key = $"{_sessions.Key(_count * i / (Leases - 1))}/lease{_round}";
            TimeSpan began = _clock.Elapsed;
            await cluster.Client.PutIfAbsentAsync(key, "up", new PutOptions { TimeToLive = TimeToLive }, cluster.Stop);
            leases.Add((began, WatchEndAsync(key)));
        }

        await change();
        var late = new List<double>();
        foreach ((TimeSpan began, Task<TimeSpan> end) in leases)
        {
            TimeSpan ended = await end;
            Rows.Require(ended >= began + TimeToLive, "a lease ended early");
            late.Add((ended - TimeToLive - (began > _electedAt ? began : _electedAt)).TotalSeconds);
        }

        report.Figure($"seconds that a lease ends late {when}", late.Max(), LateSecondsMax, $"best {late.Min():F2}");
    }

    private async Task<TimeSpan> WatchEndAsync(string key)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cluster.Stop);
        limit.CancelAfter(TimeToLive + TimeSpan.FromSeconds(options.LimitSeconds));
        try
        {
            // A reset that no put follows also says that the key is gone.
            await cluster.Client.WatchAsync(KvRange.Key(key), null, limit.Token)
                .FirstAsync(static batch => batch is [.., { Kind: not KvChangeKind.Put }], limit.Token);
        }
        catch (OperationCanceledException) when (!cluster.Stop.IsCancellationRequested)
        {
            lock (_clock)
            {
                report.Fail($"{key} had not ended at the time limit");
            }
        }

        return _clock.Elapsed;
    }

    private async Task FailOverAsync()
    {
        ulong leader = (await cluster.Admin.RegionsAsync(cluster.Stop))
            .First(static region => !region.System).LeaderStoreId;
        string address = (await cluster.Client.StoresAsync(cluster.Stop))
            .Single(store => store.Id == leader).ClientAddress;
        await cluster.RestartAsync([cluster.Stores.Single(store => store.Addresses.Client == address)], async () =>
        {
            await _sessions.CheckGetAsync(cluster.Client, 0, cluster.Stop);
            _electedAt = _clock.Elapsed;
        });
    }
}
