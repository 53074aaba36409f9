namespace Kv.Simulation.Tests;

/// <summary>
/// A peer that is found damaged is replaced by the shipped placement, before another store is lost (Damage law).
/// </summary>
public sealed class DamagedPeerTests
{
    private const ulong SystemRegion = 1;

    [Theory]
    [InlineData(3, SystemRegion)]
    [InlineData(3, 2UL)]
    [InlineData(4, 2UL)]
    [Sweep(QuickRows = 1)]
    public void PeerFoundDamaged_IsReplaced_OnItsOwnStoreIfThereIsNoOther(int stores, ulong region)
    {
        for (ulong seed = 1; seed <= 3; seed++)
        {
            SimReport report = new SimCluster(new SimOptions
            {
                Seed = seed,
                Stores = stores,
                PeersPerRegion = 3,
                FaultSeconds = 12,
                DamagedRegion = region,
            }).Run();

            Assert.True(report.Problems.Count == 0, $"seed {seed}: {string.Join("; ", report.Problems)}");
            Assert.True(report.Acknowledged > 100, $"{report.Acknowledged} writes");
        }
    }
}
