using Kv.Base;
using Kv.Simulation.Checks;
using Kv.Simulation.Faults;
using Kv.Simulation.Features;

namespace Kv.Simulation.Tests;

public sealed class FeatureTests
{
    private static readonly FeatureOptions All = new()
    {
        HasQuotas = true,
        HasListings = true,
        HasQueue = true,
        HasMaintenance = true,
        ChangesSettings = true,
        RequestsPerSecond = 5,
    };

    [Fact]
    public void World_WithEveryFeature_UsesEachAndKeepsItsPromise()
    {
        SimReport report = new SimCluster(new SimOptions
        {
            Seed = 1,
            Faults = new SortedSet<FaultKind> { FaultKind.MessageLoss, FaultKind.PowerCut },
            ChangesPolicy = true,
            Features = All,
        }).Run();

        string[] expected =
        [
            "tenant write over quota", "quota reached and released", "tenant count Ok", "tenant listing Ok",
            "queue job Completed", "read-only Ok", "admin Explain Ok", "rejections at a user's limit", "sizes measured",
            "region shown", "mistake named",
        ];
        Assert.Empty(report.Problems);
        Assert.All(expected, name => Assert.InRange(report.ByKind.GetValueOrDefault(name), 1, long.MaxValue));
    }

    [Fact]
    public void Register_AfterEachOutcome_HasThePossibleValues()
    {
        var register = new Register();
        register.Begin("in doubt");
        register.OnInDoubt();
        register.Begin("old");
        register.OnAcknowledged(Instant.FromMs(10));
        register.Begin("rejected");
        register.OnRejected();
        register.Begin("new");
        register.OnAcknowledged(Instant.FromMs(20));
        register.Begin("open");

        Assert.Equal([null, "in doubt", "new", "old", "open"], register.ValuesSince(Instant.FromMs(5)).Order());
        Assert.Equal(["in doubt", "new", "old", "open"], register.ValuesSince(Instant.FromMs(15)).Order());
        Assert.Equal(["in doubt", "new", "open"], register.ValuesSince(Instant.FromMs(25)).Order());
    }

    [Theory]
    [InlineData(100, false)]
    [InlineData(80, true)]
    public void RateBook_OfTenRequestsPerSecond_AllowsABurstAndThenThatRate(int msApart, bool isTooMany)
    {
        var book = new RateBook(perSecond: 10);

        bool[] verdicts =
        [
            .. Enumerable.Repeat(0, 10).Concat(Enumerable.Range(1, 50)).Select(at => Instant.FromMs(at * msApart))
                .Select(at => book.IsTooMany(at, at)),
        ];

        Assert.Equal(isTooMany, verdicts.Contains(true));
    }
}
