using Kv.Simulation.Faults;
using Kv.Simulation.Workload;

namespace Kv.Simulation.Tests;

/// <summary>
/// How long clients wait, in simulated time and with the default settings. The soaks hold real processes to the same
/// bounds.
/// </summary>
public sealed class PauseBoundTests(ITestOutputHelper output)
{
    private static readonly ulong[] Seeds = [1, 2, 3, 4, 5];

    [Theory]
    [InlineData(FaultKind.ProcessKill)]
    [InlineData(FaultKind.FastRestart)]
    [InlineData(FaultKind.LongPause)]
    [Sweep(QuickRows = 1)]
    public void OneStoreFails_NoOperationTakesThreeSeconds(FaultKind fault) =>
        Assert.InRange(LongestMs(fault, new LoadOptions { ThreadsPerClient = 4 }).Values.Max(), 500, 2_999);

    [Fact]
    [Sweep]
    public void OneStoreIsKilled_NoTransactionTakesFiveSeconds() => Assert.InRange(
        LongestMs(FaultKind.ProcessKill, new LoadOptions { ThreadsPerClient = 2, TransactionShare = 1 }).Values.Max(),
        500, 4_999);

    [Fact]
    [Sweep]
    public void ViewsOpen_NoWriteWaitsHalfASecond()
    {
        Dictionary<string, long> longest = LongestMs(null, new LoadOptions { ThreadsPerClient = 4, ViewShare = 0.1 });

        Assert.Contains("view", longest);
        Assert.InRange(longest["Put"], 1, 499);
    }

    /// <summary>The slowest operation of each kind over all seeds, each run with one fault at most.</summary>
    private Dictionary<string, long> LongestMs(FaultKind? fault, LoadOptions load)
    {
        Dictionary<string, long> longest = Seeds.SelectMany(seed =>
        {
            SimReport report = new SimCluster(new SimOptions
            {
                Seed = seed,
                FaultSeconds = 12,
                FaultIntervalMs = 1_000,
                Faults = fault is { } kind ? new SortedSet<FaultKind> { kind } : [],
                LeftOut = new SortedSet<int>(Enumerable.Range(1, 100)),
                Load = load,
            }).Run();
            Assert.Empty(report.Problems);
            return report.LongestMs;
        }).GroupBy(static one => one.Key, static one => one.Value)
            .ToDictionary(static kind => kind.Key, static kind => kind.Max());
        output.WriteLine(string.Join(", ", longest));
        return longest;
    }
}
