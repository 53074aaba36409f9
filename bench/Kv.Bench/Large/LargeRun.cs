using System.Diagnostics;
using System.Globalization;
using Kv.Client;
using Kv.Ctl.Playground;

namespace Kv.Bench.Large;

/// <summary>
/// The benchmark beyond memory: a bulk load beside a light application, reads, and the repair of a lost disk.
/// It prints each figure, and checks the bounds that hold on every machine.
/// </summary>
internal sealed class LargeRun(LargeStores stores, LargeLoads bulk, LargeLoads application, int keyCount)
{
    private const double Mebibyte = 1 << 20;
    private const double StallMsMax = 2_000;
    private const double SmallPutP99MsMax = 250;

    /// <summary>Three copies, their raft logs, and space for compactions and the repair.</summary>
    private const long DiskBytesPerKey = 1_500;

    private static readonly TimeSpan ReadTime = TimeSpan.FromSeconds(10);

    private readonly List<string> _missedBounds = [];

    /// <summary>Returns the exit code: 1 if a bound is missed.</summary>
    public static async Task<int> RunAsync(BenchOptions options)
    {
        string folder = options.Folder ?? Directory.CreateTempSubdirectory("kvbench-").FullName;
        string server = KvServerProgram.Find(
            AppContext.BaseDirectory, Environment.GetEnvironmentVariable(KvServerProgram.Variable));
        using var cluster = LocalCluster.Open(folder, storeCount: 3, server, []);
        using var stores = new LargeStores(cluster);
        try
        {
            RequireEmptyDisk(cluster, options.LargeKeys * DiskBytesPerKey);
            await stores.StartAsync();
            await using KvClient bulk = await KvClient.ConnectAsync(new KvClientOptions { Seeds = stores.Seeds });
            await using KvClient light = await KvClient.ConnectAsync(new KvClientOptions { Seeds = stores.Seeds });
            int keys = options.LargeKeys;
            return await new LargeRun(stores, new LargeLoads(bulk, keys), new LargeLoads(light, keys), keys).RunAsync();
        }
        catch (LocalClusterException cause)
        {
            await Console.Error.WriteLineAsync(cause.Message);
            return 1;
        }
        finally
        {
            await Task.WhenAll(cluster.Stores.Select(static store => store.KillAsync(CancellationToken.None)));
            if (options.Folder is null)
            {
                Directory.Delete(folder, recursive: true);
            }
        }
    }

    private static void RequireEmptyDisk(LocalCluster cluster, long bytes)
    {
        long free = new DriveInfo(cluster.Folder).AvailableFreeSpace;
        if (!cluster.IsNew || free < bytes)
        {
            throw new LocalClusterException(
                $"--large needs a new directory with {bytes >> 30} GiB of free space; name one with --data");
        }
    }

    private static void Say(FormattableString text) => Console.WriteLine(text.ToString(CultureInfo.InvariantCulture));

    private async Task<int> RunAsync()
    {
        Say($"# {Environment.ProcessorCount} cores, three stores of 1 GiB, {keyCount} rows of {LargeLoads.RowBytes} B");
        await LoadAsync();
        await ReadAsync("gets, 64 callers", time => bulk.GetAsync(callers: 64, time));
        await ReadAsync($"scans of {LargeLoads.ScanRows}, 16 callers", time => bulk.ScanAsync(callers: 16, time));
        await RepairAsync();
        Say($"resident memory: at most {stores.PeakBytes() / Mebibyte:F0} MiB");
        Require(stores.PeakBytes() <= LargeStores.BudgetBytes, "a store exceeded its memory budget");
        Console.WriteLine(_missedBounds.Count == 0 ? "passed" : $"FAILED: {string.Join("; ", _missedBounds)}");
        return _missedBounds.Count == 0 ? 0 : 1;
    }

    private async Task LoadAsync()
    {
        var clock = Stopwatch.StartNew();
        Task<CallFigures> loading = bulk.LoadAsync();
        Task<CallFigures> putting = application.PutLightlyAsync(loading);
        while (await Task.WhenAny(loading, Task.Delay(20_000)) != loading)
        {
            double debt = await stores.MeanAsync("kv_engine_compaction_pending_bytes") / Mebibyte;
            Say($"  {clock.Elapsed.TotalSeconds:F0} s: {bulk.LoadedCount} keys, {debt:F0} MiB of compaction debt");
        }

        double seconds = clock.Elapsed.TotalSeconds;
        CallFigures batches = await loading;
        CallFigures puts = await putting;
        Say($"load: {seconds:F0} s, {keyCount / seconds:F0} keys/s, {batches.FailedCount} failed batches");
        Say($"  longest stall {batches.StallMs:F0} ms, slowest batch {batches.SlowestMs:F0} ms");
        Say($"  small puts: p99 {puts.P99Ms:F0} ms, slowest {puts.SlowestMs:F0} ms, {puts.FailedCount} failed");
        Say($"  RocksDB delayed writes for {await stores.MeanAsync("kv_engine_stall_seconds_total"):F1} s per store");
        Require(batches.FailedCount + puts.FailedCount == 0, "writes failed during the load");
        Require(batches.StallMs <= StallMsMax, "the load stalled for more than 2 s");
        Require(puts.P99Ms <= SmallPutP99MsMax, "the p99 of small puts exceeded 250 ms");

        double pending = await stores.MeanAsync("kv_engine_compaction_pending_bytes") / Mebibyte;
        Say($"  {pending:F0} MiB of compaction debt remain");
        await ReadAsync("scans during compactions", time => bulk.ScanAsync(callers: 16, time));
        await ReadAsync("gets during compactions", time => bulk.GetAsync(callers: 64, time));
        seconds = clock.Elapsed.TotalSeconds + await stores.SettleAsync();
        double times = stores.WrittenBytes / 3.0 / keyCount / LargeLoads.RowBytes;
        Say($"until rest: {seconds:F0} s, {stores.CpuSeconds:F0} CPU s, {times:F1} bytes written per byte");
        Say($"  {LargeStores.EngineBytesOf(stores.Last) / Mebibyte:F0} MiB of tables per store");
    }

    private async Task ReadAsync(string name, Func<TimeSpan, Task<CallFigures>> read)
    {
        stores.DropCachedPages();
        await read(TimeSpan.FromSeconds(1));
        long before = stores.ReadBytes;
        CallFigures calls = await read(ReadTime);
        double kibibytes = (stores.ReadBytes - before) / 1024.0 / (calls.PerSecond * ReadTime.TotalSeconds);
        Say($"{name}: {calls.PerSecond:F0}/s, p99 {calls.P99Ms:F1} ms, {kibibytes:F1} KiB from the disk each");
        Require(calls.FailedCount == 0, "reads failed");
    }

    private async Task RepairAsync()
    {
        await stores.LoseDiskAsync();
        var clock = Stopwatch.StartNew();
        Task repair = stores.WaitUntilRepairedAsync();
        Task<CallFigures> putting = application.PutLightlyAsync(repair);
        CallFigures gets = await application.GetLightlyAsync(repair);
        CallFigures puts = await putting;
        await repair;
        double seconds = clock.Elapsed.TotalSeconds;
        double bytes = LargeStores.EngineBytesOf(stores.Last);
        double times = LargeStores.WrittenBytesOf(stores.Last) / bytes;
        Say($"repair: {seconds:F0} s, {bytes / Mebibyte / seconds:F0} MiB/s, {times:F1} bytes written per byte");
        int failed = gets.FailedCount + puts.FailedCount;
        Say($"  p99 of gets {gets.P99Ms:F0} ms, of puts {puts.P99Ms:F0} ms, {failed} failed");
        Require(failed == 0, "calls failed during the repair");
    }

    private void Require(bool holds, string otherwise)
    {
        if (!holds)
        {
            _missedBounds.Add(otherwise);
        }
    }
}
