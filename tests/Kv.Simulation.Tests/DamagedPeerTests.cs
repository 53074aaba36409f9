using Kv.Simulation.Faults;
using Kv.Simulation.Lines;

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

    /// <summary>Drawn worlds seldom have this fault, and it strikes one kind of row at a time.</summary>
    [Fact]
    [Sweep]
    public void Store_WhoseMetaRots_LosesNoWriteAndBreaksNoPromise()
    {
        SimReport[] reports =
        [
            .. Enumerable.Range(50, 20).AsParallel().Select(static seed => new SimCluster(
                SimOptions.Draw((ulong)seed, stores: 5, regions: 3, faultSeconds: 12) with
                {
                    PeersPerRegion = 0,
                    RegionChangeMs = 0,
                    Faults = new SortedSet<FaultKind> { FaultKind.BitRot, FaultKind.PowerCut },
                    FaultIntervalMs = 1_000,
                    Sickness = Sickness.None,
                }).Run()),
        ];

        Assert.Empty(reports.SelectMany(static one => one.Problems.Take(1).Select(text => $"{one.Seed}: {text}")));
        string[] faults = [.. reports.SelectMany(static report => report.FaultsDone)];
        Assert.DoesNotContain(faults, static fault => fault.Contains("does not start"));
        Assert.All("ALOR", kind => Assert.Contains(faults, fault => fault.Contains($"meta rows of kind {kind}")));
    }
}
