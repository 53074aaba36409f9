// The load generator: puts, gets and scans against a three-store loopback cluster that it starts itself, or against
// etcd members that are running. Prints one table; with --json also a line per run, as bench/turns reads it.
using System.Diagnostics;
using System.Globalization;
using System.Runtime.InteropServices;
using Kv.Bench;
using Kv.Bench.Large;
using Kv.Bench.Loads;
using Kv.Bench.Results;
using Kv.Client;
using Kv.Client.Admin;
using Kv.Ctl.Playground;

#if !OTHER_LIBRARIES
if (args.Contains("--endurance"))
{
    return await Kv.Bench.Endurance.EnduranceRun.RunAsync(args);
}

if (args is ["--queues", var jobs])
{
    return await Kv.Bench.Queues.QueueRun.RunAsync(int.Parse(jobs, CultureInfo.InvariantCulture));
}
#endif

if (args is ["--table", var face, var system, var addresses, var directory])
{
    await Kv.Bench.Table.TableDriver.RunAsync(face, system, addresses.Split(','), directory);
    return 0;
}

BenchOptions options;
try
{
    options = BenchOptions.Parse(args);
}
catch (ArgumentException e)
{
    await Console.Error.WriteLineAsync(e.Message);
    return 2;
}

if (options.DrivenSeeds is not null)
{
    await DrivenLoad.RunAsync(options);
    return 0;
}

if (options.LargeKeys > 0)
{
    return await LargeRun.RunAsync(options);
}

using var sampler = new ActivityListener
{
    ShouldListenTo = source => options.TracePercent > 0 && source.Name == "Kv.Client",
    Sample = (ref _) => Random.Shared.Next(100) < options.TracePercent
        ? ActivitySamplingResult.AllDataAndRecorded
        : ActivitySamplingResult.None,
};
ActivitySource.AddActivityListener(sampler);

LocalCluster? cluster = null;
string? folder = null;

// Ended from outside, it leaves no stores behind.
void EndStores(PosixSignalContext signal) => cluster?.Stores.ToList().ForEach(static store => store.Terminate());
using PosixSignalRegistration terminated = PosixSignalRegistration.Create(PosixSignal.SIGTERM, EndStores);
using PosixSignalRegistration interrupted = PosixSignalRegistration.Create(PosixSignal.SIGINT, EndStores);
try
{
    ITarget target;
    using var stop = new CancellationTokenSource();
    Task floods = Task.CompletedTask;
    IReadOnlyList<int> processIds = options.ProcessIds;
    IReadOnlyList<string> metrics = [];
    if (options.Etcd.Count > 0)
    {
        target = await EtcdTarget.ConnectAsync(options.Etcd, TimeSpan.FromSeconds(30));
        metrics = [.. options.Etcd.Select(endpoint => $"http://{endpoint}/metrics")];
    }
    else
    {
        folder = options.Folder ?? Directory.CreateTempSubdirectory("kvbench-").FullName;
        Directory.CreateDirectory(folder);
        long free = new DriveInfo(Path.GetFullPath(folder)).AvailableFreeSpace;
        if (options.IsOfOneRegion && free < BigRegion.BytesNeeded(options))
        {
            await Console.Error.WriteLineAsync(string.Create(
                CultureInfo.InvariantCulture,
                $"this needs {BigRegion.BytesNeeded(options) >> 30} GiB of free disk under {folder}, which has "
                + $"{free >> 30}; name another folder with --data"));
            return 1;
        }

        string server = KvServerProgram.Find(AppContext.BaseDirectory,
            Environment.GetEnvironmentVariable(KvServerProgram.Variable));
        cluster = LocalCluster.Open(
            folder,
            storeCount: options.RestartGib > 0 ? 1 : options.Stores,
            server,
            options.IsOfOneRegion
                ? [
                    "--log-level", "warn", "--set", "placement.regionBytesMax=0", "--set",
                    "placement.regionKeysMax=0", "--set", "placement.leaderTransfersMax=0",
                ]
                : options.Via == "http" ? ["--log-level", "warn", "--set", "http.api=true"] : ["--log-level", "warn"]);
        cluster.Start();
        var splits = Enumerable.Range(1, options.Regions - 1)
            .Select(i => (ReadOnlyMemory<byte>)Records.PlaceOf(i, options.Regions));
        await cluster.FoundAsync(splits, TimeSpan.FromSeconds(30), CancellationToken.None);
        await cluster.WaitReadyAsync(TimeSpan.FromSeconds(30), CancellationToken.None);
        processIds = [.. cluster.Stores.Select(store => store.ProcessId)];
        metrics = [.. cluster.Stores.Select(store => $"http://{store.Addresses.Http}/metrics")];
        if (options.IsOfOneRegion)
        {
            await RunOfOneRegionAsync(options, cluster);
            return 0;
        }

        if (options.AccessFlood is { } times)
        {
            await ClosedCluster.CloseAsync(cluster.Seeds);
            floods = Task.WhenAll(cluster.Seeds.Select(store => ClosedCluster.FloodAsync(store, times, stop.Token)));
        }

        target = await KvTarget.ConnectAsync(cluster.Seeds, options.AccessFlood is null ? null : ClosedCluster.User);
    }

    target = options.Via switch
    {
        "http" => new HttpTarget(target, [.. metrics.Select(static url => new Uri(url).Authority)]),
        "grpc" when cluster is not null => await GatewayTarget.ConnectAsync(target, cluster.Seeds),
        _ => target,
    };
    string metric = options.Etcd.Count > 0 ? "etcd_disk_wal_fsync_duration_seconds_count" : "kv_log_syncs_total";
    string allocated = options.Etcd.Count > 0 ? "go_memstats_alloc_bytes_total" : "dotnet_gc_heap_total_allocated";
    var workload = new Workload(target, new Records(options.Keys, options.ValueBytes));
    var run = new LoadRun(
        target.Name, options.Stores, workload, new ProcessMeter(processIds), new MetricMeter(metrics, metric),
        new MetricMeter(metrics, allocated));
    string groups = options.Etcd.Count > 0 ? "one group" : $"{options.Regions} regions";
    Console.WriteLine(
        $"# {target.Name}: {Environment.ProcessorCount} cores, {options.Keys} keys of 16 bytes, "
        + $"values of {options.ValueBytes} bytes, {groups}, {options.Stores} stores on loopback, sync on, "
        + "client on the same machine");
    if (options.Kinds.Any(static kind => kind != LoadKind.Grow))
    {
        await workload.LoadAsync(concurrency: 64);
    }

    Console.WriteLine(
        "kind   conc      ops/s    p50 ms    p99 ms  p99.9 ms  cpu µs/op  syncs/op    RSS MB  disk B/op  alloc B/op"
        + "  write amp");
    foreach (LoadKind kind in options.Kinds)
    {
        await workload.PrepareAsync(kind);
        foreach (int concurrency in options.Concurrency)
        {
            LoadResult result = await run.RunAsync(kind, concurrency, TimeSpan.FromSeconds(options.Seconds));
            Console.WriteLine(Line(result));
            if (options.JsonPath is not null)
            {
                await File.AppendAllTextAsync(options.JsonPath, result.ToJson() + "\n");
            }
        }
    }

    await stop.CancelAsync();
    await floods;
    await target.DisposeAsync();
    return 0;
}
catch (LocalClusterException cause)
{
    await Console.Error.WriteLineAsync(cause.Message);
    return 1;
}
finally
{
    if (cluster is not null)
    {
        await cluster.StopAsync(LocalCluster.StopTimeout);
        cluster.Dispose();
        if (options.Folder is null && folder is not null)
        {
            Directory.Delete(folder, recursive: true);
        }
    }
}

static async Task RunOfOneRegionAsync(BenchOptions options, LocalCluster cluster)
{
    await using KvClient client = await KvClient.ConnectAsync(
        new KvClientOptions { Seeds = cluster.Seeds, OperationTimeout = TimeSpan.FromSeconds(60) });
    await using var admin = new KvAdmin(cluster.Seeds, TimeSpan.FromMinutes(10));
    if (options.Pauses > 0)
    {
        await using var pauses = new RegionPauses(client, admin);
        await pauses.RunAsync(options.Pauses);
        return;
    }

    var region = new BigRegion(cluster, client, admin);
    await (options.SnapshotGib > 0
        ? region.RunSnapshotAsync(options.SnapshotGib)
        : options.BackupGib > 0
        ? region.RunBackupAsync(options.BackupGib, options.BackupRate)
        : region.RunRestartAsync(options.RestartGib));
}

static string Line(LoadResult result) => string.Create(
    CultureInfo.InvariantCulture,
    $"{result.Kind,-5} {result.Concurrency,5} {result.PerSecond,10:F0} {result.P50Ms,9:F3} {result.P99Ms,9:F3} "
    + $"{result.P999Ms,9:F3} {result.CpuMicrosPerOperation,10:F1} {result.SyncsPerOperation,9:F4} "
    + $"{result.ResidentMegabytes,9:F0} {result.DiskBytesPerOperation,10:F0} "
    + $"{result.AllocatedBytesPerOperation,11:F0} {result.WriteAmplification,10:F1}")
    + (result.RatesOverTime is { } rates
        ? $"\n      ops/s, every {RateOverTime.WindowSeconds} s: "
            + string.Join(' ', rates.Select(static rate => (long)rate))
        : "");
