using Kv.Simulation.Workload;

namespace Kv.Simulation.Tests;

[Long]
public sealed class AccessTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void RightsThatEndAmidWrites_TearNothing_AndRevealNoSession(ulong seed)
    {
        SimReport report = new SimCluster(new SimOptions
        {
            Seed = seed,
            ChangesPolicy = true,
            Watchers = 2,
            Load = new LoadOptions { Clients = 2, TransactionShare = 0.4, ViewShare = 0.1, RangeShare = 0 },
        }).Run();

        Assert.True(report.Problems.Count == 0, string.Join('\n', report.Problems));
        Assert.True(report.ByKind["denials"] > 0);
    }
}
