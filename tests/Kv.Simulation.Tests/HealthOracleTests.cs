using System.Collections.Concurrent;
using Kv.Simulation.Health;

namespace Kv.Simulation.Tests;

/// <summary>Compares 'cluster check' and 'placement rules check' with the true state of a simulated cluster.</summary>
[Collection(typeof(AllCores))]
public sealed class HealthOracleTests(ITestOutputHelper output)
{
    private static readonly string[] Outcomes =
    [
        "splits", "merges", "healthy", "rules kept", "rules violated", "lasting StoreDown", "lasting LinkCut",
        "lasting NoQuorum", "lasting VoterMissing",
    ];

    [Fact]
    public void Checks_OfAFewHistories_TellTheTruth() => Assert.Empty(Run(TestVariables.Seeds(1, 4)).Problems);

    [Fact]
    [Sweep]
    public void Checks_OfAFixedSlice_TellTheTruth_AboutEveryKindOfFault()
    {
        (string[] problems, IReadOnlyDictionary<string, long> counts) = Run(TestVariables.Seeds(5, 100));

        Assert.Empty(problems);
        Assert.All(Outcomes, outcome => Assert.Contains(outcome, counts));
    }

    [Fact]
    [Sweep]
    public void Oracle_OfACheckWithASingleSurvey_FindsFalseAlarms() =>
        Assert.Contains(Run([1, 2, 3, 4, 5, 6, 7, 8], confirms: false).Problems, one => one.Contains("false alarm"));

    private (string[] Problems, IReadOnlyDictionary<string, long> Counts) Run(ulong[] seeds, bool confirms = true)
    {
        var problems = new ConcurrentQueue<string>();
        var counts = new ConcurrentDictionary<string, long>();
        Watchdog watchdog = Watchdog.Current;
        Parallel.ForEach(seeds, new ParallelOptions { MaxDegreeOfParallelism = Environment.ProcessorCount }, seed =>
        {
            watchdog.Reach($"seed {seed}");
            var history = new HealthHistory(seed);
            history.Run(confirms);
            if (history.World.Problems.Count > 0)
            {
                problems.Enqueue($"seed {seed}: {string.Join("; ", history.World.Story.Where(IsEvent))}");
            }

            foreach ((string what, long count) in history.World.Counts)
            {
                counts.AddOrUpdate(what, count, (_, sum) => sum + count);
            }
        });
        output.WriteLine(string.Join('\n', counts.Select(one => $"{one.Key}: {one.Value}").Order().Concat(problems)));
        return ([.. problems], counts);
    }

    private static bool IsEvent(string line) => !line.EndsWith(" serves", StringComparison.Ordinal);
}
