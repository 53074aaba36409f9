using Kv.Simulation.Faults;
using Kv.Simulation.Workload;

namespace Kv.Simulation.Tests;

/// <summary>32 callers transfer between two accounts in two regions, and read them.</summary>
public sealed class ContentionTests(ITestOutputHelper output)
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [Sweep]
    public void NoWaiter_IsOvertakenWithoutBound(ulong seed)
    {
        SimReport report = new SimCluster(new SimOptions
        {
            Seed = seed,
            FaultSeconds = 3,
            Faults = new SortedSet<FaultKind>(),
            Load = new LoadOptions
            {
                Clients = 4,
                ThreadsPerClient = 8,
                ThinkMsMax = 300,
                TransactionShare = 1,
                HasHotAccounts = true,
            },
        }).Run();
        output.WriteLine($"overtaken {report.OvertakenMax} times; {string.Join(", ", report.LongestMs)}");

        Assert.Empty(report.Problems);
        Assert.Empty(report.Errors);
        Assert.InRange(report.OvertakenMax, 0, 32);
    }
}
