using Kv.Simulation.Placement;

namespace Kv.Simulation.Tests;

/// <summary>
/// The shipped placement driver over virtual stores, small; eng/nightly.sh placement runs as many as clusters have, and
/// measures time there alone.
/// </summary>
public sealed class PlacementSimulationTests(ITestOutputHelper output)
{
    private const int MovesMaxPercent = 120;

    [Theory]
    [InlineData(PlacementScenario.Found)]
    [InlineData(PlacementScenario.Add)]
    [InlineData(PlacementScenario.Drain)]
    [InlineData(PlacementScenario.Down)]
    [Sweep(QuickRows = 1)]
    public void Cluster_Changed_IsEvenAgainWithFewMoves(PlacementScenario scenario)
    {
        PlacementSimReport report = Run(scenario);

        Assert.NotNull(report.EvenMs);
        Assert.True(report.PeerSpread.IsEven);
        Assert.True(report.LeaderSpread.IsEven);
        Assert.Equal(0, report.Peers.Back);
        Assert.InRange(report.Peers.Made * 100, 1, report.Peers.Least * MovesMaxPercent);
    }

    [Fact]
    [Sweep]
    public void Hours_OfWanderingLoad_MoveNothingThereAndBack()
    {
        PlacementSimReport report = Run(PlacementScenario.Day);

        Assert.Empty(report.Problems);
        Assert.True(report.LeaderSpread.IsEven);
    }

    [Fact]
    [Sweep]
    public void BusyRegions_OnAThirdOfTheStores_AreSharedByAll()
    {
        PlacementSimReport report = Run(PlacementScenario.Hot);

        Assert.Empty(report.Problems);
        Assert.InRange(report.Peers.Made, 1, 60);
    }

    [Fact]
    public void Seed_RunTwice_GivesTheSameOrders()
    {
        ulong hash = Run(PlacementScenario.Add, regions: 500, seed: 5).Hash;

        Assert.Equal(hash, Run(PlacementScenario.Add, regions: 500, seed: 5).Hash);
        Assert.NotEqual(hash, Run(PlacementScenario.Add, regions: 500, seed: 6).Hash);
    }

    [Theory]
    [InlineData("--stores", "2")]
    [InlineData("--scenario", "flood")]
    [InlineData("--regions")]
    public void Command_WrongArguments_ExitCodeTwo(params string[] arguments) =>
        Assert.Equal(2, PlacementCommand.Run(arguments, TextWriter.Null));

    private PlacementSimReport Run(PlacementScenario scenario, int regions = 3_000, ulong seed = 1)
    {
        using var text = new StringWriter();
        PlacementSimReport report = new PlacementSimulation(new PlacementSimOptions
        {
            Scenario = scenario,
            Seed = seed,
            Stores = 30,
            Regions = regions,
            Hours = 2,
            SweepMsPerPeer = 0,
        }).Run();
        new PlacementTable(text).Add(report);
        output.WriteLine(text.ToString());
        return report;
    }
}
