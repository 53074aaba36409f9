namespace Kv.Placement.Tests;

/// <summary>Founders form one cluster, and never a second beside a store with data (System region law).</summary>
public sealed class SelfBootstrapTests
{
    [Fact]
    [Seeded]
    [Sweep]
    public void Founders_AmongCrashesPartitionsAndWipedDisks_FormOneCluster() => RunSeeds(first: 1, count: 1_000);

    [Fact]
    public void Founders_OfAFewSeeds_FormOneCluster() => RunSeeds(first: 1_001, count: 20);

    private static void RunSeeds(ulong first, int count) =>
        Assert.All(Watchdog.Steps(TestVariables.Seeds(first, count)), seed =>
        {
            var world = new SelfBootstrapWorld(seed % 4 == 0 ? 5 : 3, seed) { FaultChance = 0.005 * (1 + (seed % 5)) };
            world.Run(100 + (int)(seed % 1_500));

            world.FaultChance = 0;
            world.Run(500);

            // A store that has seen a cluster keeps looking for it, even if all of its disks were wiped since.
            if (world.Stores.All(store => store.Cluster == 0))
            {
                world.Stores.Where(store => store.IsJoining).ToList().ForEach(store => store.Crash(wipes: false));
            }

            world.Run(300);
            Assert.NotEqual(0UL, Assert.Single(world.Stores.Select(store => store.Cluster).Distinct()));
        });

    [Fact]
    public void TwoWipedFounders_WaitForTheUnreachableThird()
    {
        var world = new SelfBootstrapWorld(3, seed: 1);
        world.Run(200);
        ulong cluster = world.Stores[2].Cluster;

        world.Stores[2].CutUntil = 2_200;
        Array.ForEach(world.Stores[..2], store => store.Crash(wipes: true));
        world.Run(2_000);

        Assert.Equal([0, 0, cluster], world.Stores.Select(store => store.Cluster));
        Assert.Equal(
            "waiting for founder store3:7401: no response; if the cluster exists already, set cluster.join on this "
                + "store",
            world.Stores[0].WhyWaiting);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    public void Founders_ThatDisagreeOnTheAdministrator_FormNoCluster(int odd)
    {
        var world = new SelfBootstrapWorld(3, seed: 1);
        world.Stores[odd].Admin = "root";

        world.Run(400);

        Assert.All(world.Stores, store => Assert.Equal(0UL, store.Cluster));
        Assert.All(world.Stores, store => Assert.Contains("cluster.adminTokenFile", store.WhyWaiting));
    }

    [Fact]
    public void EmptyFounder_ThatAStoreOfAClusterCalls_Joins()
    {
        var world = new SelfBootstrapWorld(3, seed: 1);
        world.Stores[2].CutUntil = 100;
        world.Run(50);

        world.Stores[1].Pump!.OnCalledBy("store3:7401");
        world.Run(400);

        Assert.True(world.Stores[1].IsJoining);
        Assert.All(world.Stores, store => Assert.Equal(0UL, store.Cluster));
    }
}
