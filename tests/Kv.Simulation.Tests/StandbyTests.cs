namespace Kv.Simulation.Tests;

/// <summary>The services of a standby follow a simulated cluster through its faults and their own.</summary>
public sealed class StandbyTests
{
    [Fact]
    public void OneWorld_IsCopiedStepByStep_AndRepeatsItself()
    {
        SimOptions world = SimOptions.Draw(seed: 4, stores: 3, regions: 3, faultSeconds: 8).WithStandby();

        SimReport report = Run(world);

        Assert.InRange(report.ByKind["standby steps"], 3, long.MaxValue);
        Assert.Equal(report.Hash, Run(world).Hash);
    }

    [Fact]
    public void OneWorld_SwitchesOverWhileItsClientsWrite_AndRepeatsItself()
    {
        SimOptions world = SimOptions.Draw(seed: 2, stores: 3, regions: 3, faultSeconds: 6).WithSwitchover();

        Assert.Equal(Run(world).Hash, Run(world).Hash);
    }

    [Fact]
    public void OneWorld_IsArchivedStepByStep_AndRepeatsItself()
    {
        SimOptions world = SimOptions.Draw(seed: 5, stores: 3, regions: 3, faultSeconds: 8).WithArchive();

        SimReport report = Run(world);

        Assert.InRange(report.ByKind["archived steps"], 3, long.MaxValue);
        Assert.Equal(report.Hash, Run(world).Hash);
    }

    [Long]
    [Fact]
    public void ManyWorlds_AreArchivedStepByStep() => Assert.All(
        TestVariables.Seeds(first: 1, count: 40),
        seed => Assert.InRange(
            Run(SimOptions.Draw(seed, null, null, faultSeconds: 20).WithArchive()).ByKind["archived steps"],
            1, long.MaxValue));

    [Long]
    [Fact]
    public void ManyWorlds_SwitchOver() => Assert.All(
        TestVariables.Seeds(first: 1, count: 40),
        seed => Run(SimOptions.Draw(seed, null, null, faultSeconds: 8).WithSwitchover()));

    [Long]
    [Fact]
    public void ManyWorlds_AreCopiedStepByStep()
    {
        long[] steps = [.. TestVariables.Seeds(first: 1, count: 40).AsParallel().WithDegreeOfParallelism(2)
            .Select(seed => Run(SimOptions.Draw(seed, null, null, faultSeconds: 20).WithStandby()))
            .Select(report => report.ByKind["standby steps"])];

        Assert.All(steps, count => Assert.InRange(count, 1, long.MaxValue));
    }

    private static SimReport Run(SimOptions world)
    {
        Watchdog.Current.Reach($"seed {world.Seed}");
        SimReport report = new SimCluster(world).Run();
        Assert.True(report.Problems.Count == 0, $"seed {world.Seed}: {string.Join('\n', report.Problems)}");
        return report;
    }
}
