// Owns a cluster whose stores each have a small file system of their own, in memory: its mounts go with it.
using Kv.Cluster.Tests.Faults;
using Kv.Ctl.Playground;

namespace Kv.Cluster.Tests.Disks;

internal sealed class SmallDisks : IAsyncDisposable
{
    private SmallDisks(TestCluster cluster, IReadOnlyList<Tmpfs> volumes)
    {
        Cluster = cluster;
        Volumes = volumes;
    }

    public TestCluster Cluster { get; }

    /// <summary>One for each store, in their order.</summary>
    public IReadOnlyList<Tmpfs> Volumes { get; }

    public static Task<SmallDisks> StartAsync(params int[] mebi) => StartAsync(mebi, regions: 4, []);

    public static async Task<SmallDisks> StartAsync(int[] mebi, int regions, string[] arguments)
    {
        TestCluster cluster = TestCluster.Prepare(mebi.Length, arguments);
        var volumes = new List<Tmpfs>();
        var disks = new SmallDisks(cluster, volumes);
        try
        {
            for (int i = 0; i < mebi.Length; i++)
            {
                volumes.Add(await Tmpfs.MountAsync(cluster.Stores[i].DataFolder, mebi[i]));
            }

            await cluster.FoundAsync(regions);
            return disks;
        }
        catch
        {
            await disks.DisposeAsync();
            throw;
        }
    }

    /// <summary>Free bytes on the volume of a store.</summary>
    public long FreeBytes(int store) => new DriveInfo(Cluster.Stores[store].DataFolder).AvailableFreeSpace;

    /// <summary>The store is paused meanwhile: otherwise it would free its reserve, and lose that space too.</summary>
    public FileStream TakeFreeSpace(int store)
    {
        Cluster.Pause(store);
        FileStream foreign = Volumes[store].Fill("foreign");
        Cluster.Resume(store);
        return foreign;
    }

    public void RequireAllRun()
    {
        foreach (LocalStoreProcess store in Cluster.Stores)
        {
            Assert.True(store.IsRunning, $"{store.Name} ended: {string.Join('\n', store.LogLines(16 << 10))}");
        }
    }

    public async ValueTask DisposeAsync()
    {
        foreach (LocalStoreProcess store in Cluster.Stores.Where(static store => store.IsRunning))
        {
            await store.KillAsync(CancellationToken.None);
        }

        foreach (Tmpfs volume in Volumes)
        {
            await volume.DisposeAsync();
        }

        await Cluster.DisposeAsync();
    }
}
