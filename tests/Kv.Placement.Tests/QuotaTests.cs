using Google.Protobuf;
using Kv.Protocol;
using Kv.Protocol.Placement.V1;
using Kv.Protocol.V1;

namespace Kv.Placement.Tests;

public sealed class QuotaTests
{
    private readonly ObedientWorld _world = new(3);

    public QuotaTests()
    {
        ByteString bound = ByteString.CopyFrom(KeySpace.ToInternal("logs/m"u8));
        _world.Add(1, 2, 3).Region.EndKey = bound;
        _world.Add(2, 3, 1).Region.StartKey = bound;
        _world.Cover().Start().Run(10);
    }

    [Fact]
    public void Usage_IsTheSumOfTheRegions_AlsoUnderTheNextDriver()
    {
        Set("logs/", 1_000);
        Use(region: 10, "logs/", 300);
        Use(region: 11, "logs/", 400);
        _world.Run(2);
        Assert.Equal(700UL, Assert.Single(_world.World.Status().Quotas).UsedBytes);

        _world.Start(term: 4).Run(2);

        Quota quota = Assert.Single(_world.World.Status().Quotas);
        Assert.Equal((700UL, 1_000UL), (quota.UsedBytes, quota.BytesMax));
    }

    [Fact]
    public void Usage_FallsOnlyWhileEveryRegionHasACount()
    {
        Set("logs/", 1_000);
        Use(region: 10, "logs/", 900);
        Use(region: 11, "logs/", 900);
        _world.Run(2);
        Use(region: 10, "logs/", 0);
        _world.Region(11).Region.Epoch.Version++;
        _world.Region(11).QuotaUsage = null;

        _world.Run(30);
        Assert.Equal(1_800UL, Assert.Single(_world.World.Status().Quotas).UsedBytes);

        Use(region: 11, "logs/", 5);
        _world.Run(2);
        Assert.Equal(5UL, Assert.Single(_world.World.Status().Quotas).UsedBytes);
    }

    [Fact]
    public void ReachedQuota_StaysReachedUnderTheNextDriver_BeforeAnyCount()
    {
        Set("logs/", 1_000);
        Use(region: 11, "logs/", 1_000);
        _world.Run(2);
        _world.Region(11).QuotaUsage = null;

        _world.Start(term: 4).Run(2);

        Assert.True(QuotaRules.IsReached(Assert.Single(_world.World.Status().Quotas)));
    }

    [Fact]
    public void LimitOfJobs_IsFixedOnceTheCountsHaveSettled()
    {
        Set("logs/", 1_000);
        Use(region: 10, "logs/", 0);
        Use(region: 11, "logs/", 4_000);
        _world.Region(10).QuotaUsage.Quotas[0].IsSettled = true;
        _world.Run(2);
        Assert.False(_world.World.Status().Quotas[0].HasJobBytesMax);
        Quota part = _world.Region(11).QuotaUsage.Quotas[0];

        foreach ((ulong jobBytes, bool rejects) in
            ((ulong, bool)[])[(4 << 20, false), (6 << 20, false), (7 << 20, true)])
        {
            (part.JobBytes, part.IsSettled) = (jobBytes, true);
            _world.Run(2);
            Assert.Equal(rejects, QuotaRules.RejectsWorkers(_world.World.Status().Quotas[0]));
        }
    }

    [Fact]
    public void LimitOfJobs_WhileARegionDoesNotSettle_IsSetAfterAWhile_ByTheHighestCounts()
    {
        Set("logs/", 1_000);
        Use(region: 11, "logs/", 4_000);
        _world.Region(11).QuotaUsage.Quotas[0].JobBytesMax = 4 << 20;

        _world.Run(40);

        Assert.Equal(6UL << 20, _world.World.Status().Quotas[0].JobBytesMax);
    }

    /// <summary>The bytes of the records of reached quotas, in region 1 and in a store's meta.</summary>
    [Fact]
    public void RecordOfReachedQuotas_OfRelease080_IsRead() => Assert.Equal(
        new Quota
        {
            Prefix = ByteString.CopyFromUtf8("a/"),
            BytesMax = 1,
            UsedBytes = 2,
            JobBytes = 3,
            JobBytesMax = 4,
        },
        QuotaList.Parser.ParseFrom(Convert.FromHexString("0A0C0A02612F1001180220032804")).Quotas.Single());

    [Fact]
    public void SetAgain_Replaces_AndZeroRemoves_ButADryRunDoesNeither()
    {
        Set("logs/", 1);

        Assert.Equal(1UL, Set("logs/", 5, dryRun: true).Value!.PreviousBytesMax);
        Assert.Equal(1UL, Set("logs/", 2).Value!.PreviousBytesMax);
        Assert.Equal(2UL, Set("logs/", 0).Value!.PreviousBytesMax);
        Assert.Empty(_world.World.Status().Quotas);
    }

    [Fact]
    public void QuotaBeyondALimit_IsRejected()
    {
        Assert.All(Enumerable.Range(0, QuotaRules.CountMax), i => Assert.Null(Set($"{i}/", 1).Refusal));
        Assert.Contains("remove one first", Set("more/", 1).Refusal);
        Assert.Null(Set("7/", 2).Refusal);
    }

    private void Use(ulong region, string prefix, ulong bytes) => _world.Region(region).QuotaUsage = new QuotaList
    {
        Quotas = { new Quota { Prefix = ByteString.CopyFromUtf8(prefix), UsedBytes = bytes } },
    };

    private Answer<SetQuotaResponse> Set(string prefix, ulong bytes, bool dryRun = false)
    {
        var request =
            new SetQuotaRequest { Prefix = ByteString.CopyFromUtf8(prefix), BytesMax = bytes, DryRun = dryRun };
        return _world.Ask<SetQuotaResponse>((driver, done) => driver.Ask(request, done));
    }
}
