using Kv.Simulation.Faults;
using Kv.Simulation.Workload;

namespace Kv.Simulation.Tests;

[Long]
public sealed class WatchTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void LargeRing_DeliversEveryChange_ThroughSplitsAndMerges(ulong seed)
    {
        SimReport report = Run(World(seed) with { ExpectsEveryChange = true });

        Assert.True(report.ByKind["watch live"] > 100);
    }

    [Theory]
    [InlineData(3, 0.0, 0.3)]
    [InlineData(4, 0.0, 0.3)]
    [InlineData(5, 0.1, 0.0)]
    public void TinyRingAndShortMemory_StillGiveExactCopies(ulong seed, double rangeShare, double transactionShare)
    {
        SimOptions world = World(seed);

        SimReport report = Run(world with
        {
            Store = world.Store with { WatchRingBytes = 1_000, WatchKeepMs = 1_000 },
            Load = world.Load with { RangeShare = rangeShare, TransactionShare = transactionShare },
        });

        Assert.All(["live", "folded", "reset"], (string kind) => Assert.True(report.ByKind["watch " + kind] > 0));
    }

    private static SimOptions World(ulong seed) => new()
    {
        Seed = seed,
        FaultSeconds = 30,
        Faults = new SortedSet<FaultKind>(),
        RegionChangeMs = 1_000,
        Watchers = 4,
        Load = new LoadOptions { ExpiringShare = 0.3, LockShare = 0.1, ThinkMsMax = 200 },
    };

    private static SimReport Run(SimOptions world)
    {
        SimReport report = new SimCluster(world).Run();
        TestContext.Current.TestOutputHelper!.WriteLine(string.Join(", ", report.ByKind));
        Assert.True(report.Problems.Count == 0, string.Join('\n', report.Problems));
        return report;
    }
}
