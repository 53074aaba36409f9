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
        _world.Add(1, 2, 3);
        _world.Add(2, 3, 1);
        _world.Start().Run(10);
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
    public void UsageOfARegionThatHasSplitSince_CountsOnlyUntilItsPartsCanBeMeasured()
    {
        Set("logs/", 1_000);
        Use(region: 10, "logs/", 900);
        _world.Run(2);

        _world.Region(10).Region.Epoch.Version++;
        _world.Region(10).QuotaUsage = null;
        _world.Run(5);
        Assert.Equal(900UL, Assert.Single(_world.World.Status().Quotas).UsedBytes);

        _world.Run(10);
        Assert.Equal(0UL, Assert.Single(_world.World.Status().Quotas).UsedBytes);
    }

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
