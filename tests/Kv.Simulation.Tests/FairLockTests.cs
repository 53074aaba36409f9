using Kv.Simulation.Faults;
using Kv.Simulation.Workload;

namespace Kv.Simulation.Tests;

public sealed class FairLockTests
{
    [Fact]
    public void Callers_AreServedInOrder_ThroughSplitsAndMerges_AndTheSeedRepeats()
    {
        var world = new SimOptions
        {
            Seed = 2,
            FaultSeconds = 20,
            Faults = new SortedSet<FaultKind>(),
            RegionChangeMs = 1_000,
            FairLockCallers = 5,
            Load = new LoadOptions { RangeShare = 0, ThinkMsMax = 2_000 },
        };

        SimReport report = new SimCluster(world).Run();

        Assert.Empty(report.Problems);
        Assert.True(report.ByKind["fair lock queued"] > 20);
        Assert.Equal(report.Hash, new SimCluster(world).Run().Hash);
    }
}
