using Kv.Raft.Tests.Harness;

namespace Kv.Raft.Tests;

/// <summary>Random runs. Each prints its seed on failure.</summary>
[Seeded]
public sealed class ChaosTests(ITestOutputHelper output)
{
    private const int Seconds = 20;

    [Fact]
    [Sweep]
    public void Chaos_FixedMembership_IsSafeAndRecovers() => RunSeeds(firstSeed: 1, withConfChanges: false);

    [Fact]
    [Sweep]
    public void Chaos_ChangingMembership_IsSafeAndRecovers() => RunSeeds(firstSeed: 100_001, withConfChanges: true);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void FewSeeds_AreSafeAndRecover(bool withConfChanges) => RunSeeds(200_001, withConfChanges, seedCount: 3);

    private void RunSeeds(ulong firstSeed, bool withConfChanges, int seedCount = 60)
    {
        ulong[] seeds = TestVariables.Seeds(firstSeed, seedCount);
        ulong count = (ulong)seeds.Length;
        ulong committed = 0;
        int crashes = 0;
        int leaders = 0;
        int reads = 0;
        int leases = 0;
        int snapshots = 0;
        foreach (ulong seed in Watchdog.Steps(seeds))
        {
            var chaos = new Chaos(seed, withConfChanges);
            try
            {
                chaos.Run(Seconds);
            }
            catch (Exception e)
            {
                throw new InvalidOperationException($"seed {seed}: {e.Message}", e);
            }

            committed += chaos.Checker.CommittedMax.Value;
            crashes += chaos.CrashCount;
            leaders += chaos.Checker.LeaderCount;
            reads += chaos.Checker.ReadCount;
            leases += chaos.Checker.LeaseTurnCount;
            snapshots += chaos.SnapshotCount;
        }

        output.WriteLine(
            $"seeds {seeds[0]}..{seeds[^1]}: {committed} entries committed, {crashes} crashes, "
            + $"{leaders} leaders, {reads} reads answered, {leases} turns under a lease, {snapshots} snapshots");

        // A run in which nothing went wrong, or nothing went on, proves nothing.
        if (count >= 50)
        {
            Assert.True(crashes > (int)count && leaders > 2 * (int)count);
            Assert.True(committed > 100 * count && reads > (int)count);
            Assert.True(leases > 100 * (int)count && snapshots > 0);
        }
    }
}
