using Kv.Protocol.Placement.V1;
using Kv.Protocol.V1;

namespace Kv.Placement.Tests.Oracle;

/// <summary>Placement against <see cref="PlacementOracle"/>, on generated clusters.</summary>
public sealed class OracleTests(ITestOutputHelper output)
{
    /// <summary>After the last event, placement has this long to come to rest.</summary>
    private const int SettleSecondsMax = 600;

    /// <summary>Longer than two patrols, the rest after a failed operator, and the wait for a lost store.</summary>
    private const int RestSeconds = 25;

    private static readonly string[] Lacks = ["no-store-for-peer", "no-place-apart"];

    [Fact]
    public void Placement_ReachesAGoodStateIfThereIsOne_AndOtherwiseSaysWhatIsMissing() => Run(1, count: 40);

    [Fact]
    [Sweep]
    [Seeded]
    public void ManyMoreClusters_AgreeWithTheOracle() => Run(1_001, count: 600);

    /// <summary>
    /// A learner was left behind; two stores passed regions to and fro; a drain lost its space; a repair lost its room.
    /// </summary>
    [Theory]
    [InlineData(3)]
    [InlineData(1_265)]
    [InlineData(1_811)]
    [InlineData(4_667)]
    public void ClusterThatOnceWentWrong_AgreesWithTheOracle(ulong seed) => Check(new GeneratedCluster(seed), seed);

    private void Run(ulong firstSeed, int count)
    {
        var outcomes = new SortedDictionary<string, int>(StringComparer.Ordinal);
        int longest = 0;
        foreach (ulong seed in Watchdog.Steps(TestVariables.Seeds(firstSeed, count)))
        {
            var cluster = new GeneratedCluster(seed);
            string outcome = Check(cluster, seed);
            outcomes[outcome] = outcomes.GetValueOrDefault(outcome) + 1;
            longest = Math.Max(longest, cluster.ChangedAt - GeneratedCluster.EventSeconds);
        }

        output.WriteLine($"{string.Join(", ", outcomes)}; at rest after at most {longest} s");
        int all = outcomes.Values.Sum();
        Assert.True(all < count || outcomes["Possible, reached"] >= all / 5, "too few clusters have a good state");
        Assert.True(all < count || outcomes["Overfull, explained"] >= all / 20, "too few clusters lack space");
    }

    private static string Check(GeneratedCluster cluster, ulong seed)
    {
        // Until placement knows of every event, it may spend space that only hindsight would have saved.
        while (cluster.Second <= GeneratedCluster.EventSeconds + GeneratedCluster.StoreDownSeconds)
        {
            cluster.RunSecond();
        }

        var oracle = new PlacementOracle(cluster);
        OracleVerdict verdict = oracle.Judge();
        while (cluster.Second < Math.Max(cluster.ChangedAt, GeneratedCluster.EventSeconds) + RestSeconds)
        {
            cluster.RunSecond();
            Require(cluster.ChangedAt <= GeneratedCluster.EventSeconds + SettleSecondsMax, "it never rests");
        }

        Require(cluster.World.World.Operators().Count == 0, "an operator makes no progress");
        Require(cluster.Faults.Count == 0, string.Join("; ", cluster.Faults));
        RegionReport[] bad = [.. cluster.World.Regions.Where(region => !oracle.IsGood(region))];
        Require(verdict != OracleVerdict.Impossible || bad.Length > 0, "the oracle has ruled this state out");
        foreach (RegionReport region in bad)
        {
            ulong id = region.Region.Id;
            IList<Explanation> reasons = cluster.World.Explain(new ExplainRequest { RegionId = id }).Explanations;
            string said = $"region {id}: {string.Join("; ", reasons.Select(static one => one.Text))}";
            Require(verdict != OracleVerdict.Possible, $"a good state exists, but {said}");
            Require(reasons.Any(static one => one.Blocks && one.Next.Length > 0 && Lacks.Contains(one.Reason)), said);
            Require(cluster.IsWritable(region) || reasons.Any(static one => one.Reason == "quorum-full"), said);
        }

        return $"{verdict}, {(bad.Length == 0 ? "reached" : "explained")}";

        void Require(bool holds, string otherwise)
        {
            if (!holds)
            {
                IEnumerable<string> last = cluster.World.World.Operators(ended: true).Take(8)
                    .Select(static one => $"region {one.RegionId}: {one.What}, because {one.Reason} {one.Failure}");
                Assert.Fail($"seed {seed}: {otherwise}\n{cluster}\n{string.Join('\n', last)}");
            }
        }
    }
}
