using System.Diagnostics;
using System.Globalization;
using System.Runtime.InteropServices;
using Kv.Ctl.Playground;

namespace Kv.Bench.Large;

/// <summary>
/// The stores of the benchmark beyond memory. Each runs in a memory cgroup of its own, so that the page cache cannot
/// hold its data. That needs root.
/// </summary>
internal sealed partial class LargeStores(LocalCluster cluster) : IDisposable
{
    public const long BudgetBytes = 1L << 30;

    private const long CgroupBytes = BudgetBytes * 5 / 4;
    private const int DontNeed = 4;

    private static readonly HttpClient Http = new();
    private static readonly bool IsCgroupVersion1 = Directory.Exists("/sys/fs/cgroup/memory");

    private readonly HashSet<string> _cgroups = [];
    private long _peakBytes;

    public IReadOnlyList<string> Seeds => cluster.Seeds;

    public LocalStoreProcess Last => cluster.Stores[^1];

    public double CpuSeconds =>
        new ProcessMeter([.. cluster.Stores.Select(static store => store.ProcessId)]).CpuMicroseconds() / 1e6;

    public long WrittenBytes => cluster.Stores.Sum(static store => Counter(store, "io", "write_bytes"));

    public long ReadBytes => cluster.Stores.Sum(static store => Counter(store, "io", "read_bytes"));

    public static long WrittenBytesOf(LocalStoreProcess store) => Counter(store, "io", "write_bytes");

    public static long EngineBytesOf(LocalStoreProcess store) =>
        TablesOf(store).Sum(static table => table.Exists ? table.Length : 0);

    public async Task StartAsync()
    {
        string founders = string.Join(',', cluster.Stores.Select(static store => store.Addresses.Peer));
        foreach (LocalStoreProcess store in cluster.Stores)
        {
            store.Variables["KV_CLUSTER_FOUNDERS"] = founders;
            store.Variables["KV_MEMORY_BYTESMAX"] = BudgetBytes.ToString(CultureInfo.InvariantCulture);
            Start(store);
        }

        await cluster.WaitReadyAsync(TimeSpan.FromMinutes(1), CancellationToken.None);
    }

    /// <summary>The most resident memory that any store has had.</summary>
    public long PeakBytes()
    {
        _peakBytes = Math.Max(_peakBytes, 1024 * cluster.Stores.Max(static store => Counter(store, "status", "VmHWM")));
        return _peakBytes;
    }

    /// <summary>The mean of a metric over the stores; NaN if they do not have it.</summary>
    public async Task<double> MeanAsync(string metric)
    {
        string[] urls = [.. cluster.Stores.Select(static store => $"http://{store.Addresses.Http}/metrics")];
        return await new MetricMeter(urls, metric).CountAsync() / urls.Length;
    }

    /// <summary>Waits until the stores have been idle for some seconds. Returns the seconds before those.</summary>
    public async Task<double> SettleAsync()
    {
        const int IdleSeconds = 10;
        const double IdleCores = 0.15;
        var clock = Stopwatch.StartNew();
        double busyUntil = 0;
        while (clock.Elapsed.TotalSeconds < busyUntil + IdleSeconds)
        {
            double before = CpuSeconds;
            await Task.Delay(1_000);
            busyUntil = CpuSeconds - before > IdleCores ? clock.Elapsed.TotalSeconds : busyUntil;
        }

        return busyUntil;
    }

    public void DropCachedPages()
    {
        foreach (FileInfo table in cluster.Stores.SelectMany(TablesOf))
        {
            try
            {
                using Microsoft.Win32.SafeHandles.SafeFileHandle file = File.OpenHandle(table.FullName);
                _ = Advise((int)file.DangerousGetHandle(), offset: 0, length: 0, DontNeed);
            }
            catch (FileNotFoundException)
            {
                // A compaction has removed the table.
            }
        }
    }

    /// <summary>Replaces the last store by an empty one at its addresses.</summary>
    public async Task LoseDiskAsync()
    {
        PeakBytes();
        await Last.KillAsync(CancellationToken.None);
        Directory.Delete(Last.DataFolder, recursive: true);
        Start(Last);
    }

    public async Task WaitUntilRepairedAsync()
    {
        while (!await IsReadyAsync(Last))
        {
            if (!Last.IsRunning)
            {
                throw new LocalClusterException($"{Last.Name} has ended: {Last.LastLogLine()}");
            }

            await Task.Delay(250);
        }
    }

    /// <summary>After the stores have ended.</summary>
    public void Dispose()
    {
        foreach (string cgroup in _cgroups)
        {
            Directory.Delete(cgroup);
        }
    }

    private static async Task<bool> IsReadyAsync(LocalStoreProcess store)
    {
        try
        {
            using HttpResponseMessage response = await Http.GetAsync(new Uri($"http://{store.Addresses.Http}/readyz"));
            return response.IsSuccessStatusCode;
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }

    private static IEnumerable<FileInfo> TablesOf(LocalStoreProcess store) =>
        new DirectoryInfo(Path.Combine(store.DataFolder, "engine")).EnumerateFiles()
            .Where(static file => file.Extension is ".sst" or ".blob");

    private static long Counter(LocalStoreProcess store, string file, string name)
    {
        string line = File.ReadLines($"/proc/{store.ProcessId}/{file}")
            .First(line => line.StartsWith(name + ":", StringComparison.Ordinal));
        string[] words = line.Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries);
        return long.Parse(words[1], CultureInfo.InvariantCulture);
    }

    [LibraryImport("libc", EntryPoint = "posix_fadvise")]
    private static partial int Advise(int file, long offset, long length, int advice);

    private void Start(LocalStoreProcess store)
    {
        store.Start();
        string root = IsCgroupVersion1 ? "/sys/fs/cgroup/memory" : "/sys/fs/cgroup";
        string cgroup = Path.Combine(root, $"kvbench-{Environment.ProcessId}-{store.Name}");
        try
        {
            Directory.CreateDirectory(cgroup);
            _cgroups.Add(cgroup);
            string limit = IsCgroupVersion1 ? "memory.limit_in_bytes" : "memory.max";
            File.WriteAllText(Path.Combine(cgroup, limit), $"{CgroupBytes}");
            File.WriteAllText(Path.Combine(cgroup, "cgroup.procs"), $"{store.ProcessId}");
        }
        catch (Exception cause) when (cause is IOException or UnauthorizedAccessException)
        {
            throw new LocalClusterException($"--large needs the right to create cgroups: {cause.Message}", cause);
        }
    }
}
