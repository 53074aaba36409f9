namespace Kv.Store.Tests.Loops;

/// <summary>The bound of the soak of idle regions, in simulated time (Sleep law).</summary>
public sealed class SleepingFailoverTests
{
    private const int Regions = 200;

    [Fact]
    public void StoreIsKilledWhileAllRegionsSleep_EachHasANewLeaderWithinThreeSeconds()
    {
        using var group = new StoreGroup(3, Regions);
        group.Pass(10_000);
        ulong[] regions = [.. group.Regions.Select(static region => region.Id.Value)];
        Assert.All(regions, region => Assert.True(group[2].Show(region).Status.Asleep));
        Assert.InRange(regions.Count(region => group[2].Show(region).Status.LeaderStoreId == 1), Regions / 4, Regions);

        group[1].Kill();
        group.Pass(3_000);

        Assert.All(regions, region => Assert.InRange(group[2].Show(region).Status.LeaderStoreId, 2UL, 3UL));
    }
}
