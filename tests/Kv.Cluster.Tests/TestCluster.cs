// Owns a cluster of real processes for one test: its folder, its stores, and their end. Whatever happens in the test,
// no process and no folder stays behind; a failed test shows the end of every store's log.
using Kv.Client;
using Kv.Ctl.Playground;
using Kv.Os;

namespace Kv.Cluster.Tests;

internal sealed class TestCluster : IAsyncDisposable
{
    private const int SignalStop = 19;
    private const int SignalContinue = 18;

    private static readonly TimeSpan NoTimeout = Timeout.InfiniteTimeSpan;

    private readonly LocalCluster _cluster;

    private TestCluster(LocalCluster cluster) => _cluster = cluster;

    public IReadOnlyList<LocalStoreProcess> Stores => _cluster.Stores;

    public IReadOnlyList<string> Seeds => _cluster.Seeds;

    public LocalCluster Cluster => _cluster;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>Starts and founds a cluster whose user regions are cut evenly by the first byte of keys.</summary>
    public static Task<TestCluster> StartAsync(int stores = 3, int regions = 4, params string[] arguments) =>
        StartAsync(Prepare(stores, arguments), regions);

    /// <summary>Three stores with the thread model of a machine with so many processors.</summary>
    public static Task<TestCluster> StartWithProcessorsAsync(int processors, int regions, params string[] arguments)
    {
        TestCluster cluster = Prepare(stores: 3, arguments);
        foreach (LocalStoreProcess store in cluster.Stores)
        {
            store.Variables["DOTNET_PROCESSOR_COUNT"] = $"{processors}";
        }

        return StartAsync(cluster, regions);
    }

    private static async Task<TestCluster> StartAsync(TestCluster cluster, int regions)
    {
        try
        {
            await cluster.FoundAsync(regions);
            return cluster;
        }
        catch
        {
            // One store may have found its port taken, and the others run.
            await cluster.DisposeAsync();
            throw;
        }
    }

    /// <summary>Lays out a cluster and starts nothing.</summary>
    public static TestCluster Prepare(int stores, params string[] arguments) =>
        PrepareWith(Programs.KvServer, stores, arguments);

    public static TestCluster PrepareWith(string program, int stores, string[] arguments)
    {
        string folder = Directory.CreateTempSubdirectory("kvcluster-").FullName;
        return new TestCluster(
            LocalCluster.Open(folder, stores, program, ["--log-level", "info", .. arguments]).OwnedByTest());
    }

    /// <summary>Starts what does not run, and founds the cluster.</summary>
    public async Task FoundAsync(int regions)
    {
        _cluster.Start();
        IEnumerable<ReadOnlyMemory<byte>> splits = Enumerable.Range(1, regions - 1)
            .Select(i => (ReadOnlyMemory<byte>)new[] { (byte)(i * 256 / regions) });
        await _cluster.FoundAsync(splits, NoTimeout, Token);
        await WaitReadyAsync();
    }

    public Task<KvClient> ConnectAsync(TimeSpan? timeout = null) => KvClient.ConnectAsync(
        new KvClientOptions { Seeds = Seeds, OperationTimeout = timeout ?? TimeSpan.FromMinutes(2) },
        CancellationToken.None);

    public Task KillAsync(int store) => Stores[store].KillAsync(CancellationToken.None);

    public void Start(int store) => Stores[store].Start();

    /// <summary>On Linux, returns once every thread has stopped: until then, a store can acknowledge a write.</summary>
    public void Pause(int store)
    {
        int processId = Stores[store].ProcessId;
        Assert.True(UnixSignal.Send(processId, SignalStop));
        while (HasRunningThread(processId))
        {
            Token.ThrowIfCancellationRequested();
            Thread.Sleep(1);
        }
    }

    public void Resume(int store) => Assert.True(UnixSignal.Send(Stores[store].ProcessId, SignalContinue));

    public Task WaitReadyAsync() => _cluster.WaitReadyAsync(NoTimeout, Token);

    public async ValueTask DisposeAsync()
    {
        await _cluster.KillAndKeepLogsAsync();
        _cluster.Dispose();
        Directory.Delete(_cluster.Folder, recursive: true);
    }

    private static bool HasRunningThread(int processId)
    {
        string threads = $"/proc/{processId}/task";
        try
        {
            return Directory.EnumerateDirectories(threads)
                .Select(thread => File.ReadAllText(Path.Combine(thread, "stat")))
                .Any(stat => stat[stat.LastIndexOf(')') + 2] is not ('T' or 'Z'));
        }
        catch (IOException)
        {
            // A thread has ended meanwhile, or the whole process, or the system has no such directory.
            return Directory.Exists(threads);
        }
    }
}
