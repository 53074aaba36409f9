using Kv.Client.Core;
using Kv.Protocol.V1;

namespace Kv.Client.Tests;

/// <summary>The choice of a site (Site law). Seed "a" leads to cluster 1, "b" to 2, and "c" to 3.</summary>
public sealed class SiteMapTests
{
    private readonly SiteMap _map = new(["b", "a", "c"], hasSeveralSites: false);
    private ulong _epoch = 1;

    [Fact]
    public void ClusterThatAdvertisesEverySeed_IsUsedAtItsFirstResponse_AndLeavesNoOtherSite()
    {
        var routes = new RoutesResponse();
        routes.Stores.Add("abc".Select(name => new StoreInfo { ClientAddress = $"{name}" }));
        _map.Add("b", 2, routes);

        Assert.Equal(2UL, _map.Choose());
        Assert.False(_map.MayMove);
    }

    [Theory]
    [InlineData("10.0.0.1:7400", WriteModeKind.Writable, true)]
    [InlineData("10.0.0.1:7400", WriteModeKind.Standby, false)]
    [InlineData("kv:7400", WriteModeKind.Writable, false)]
    public void OnlySeed_DecidesAtOnce_IfItIsOneMachineOfAClusterWithoutPartners(
        string seed, WriteModeKind kind, bool decides)
    {
        var map = new SiteMap([seed], hasSeveralSites: false);
        map.Add(seed, 1, new RoutesResponse { Site = new() { Mode = new() { Epoch = 2, Kind = kind } } });

        Assert.Equal(decides, map.Choose() is not null);
    }

    [Fact]
    public void UnrelatedClusters_AreAConflict_UntilOneBecomesTheOthersStandby()
    {
        Assert.Null(Hear("a", WriteModeKind.Writable));
        _map.IsSurveyed = true;

        Assert.Null(Hear("b", WriteModeKind.Writable));
        Assert.Contains("unrelated clusters: b leads to cluster", _map.FindConflict());
        Assert.Equal(1UL, Hear("b", WriteModeKind.Standby, primary: 1));
    }

    [Fact]
    public void TwoStandbysOfASilentPrimary_AreNoConflict()
    {
        Hear("b", WriteModeKind.Standby, primary: 1);
        Hear("c", WriteModeKind.Standby, primary: 1);
        _map.IsSurveyed = true;

        Assert.Null(_map.FindConflict());
    }

    [Fact]
    public void OneNameOfBothSites_LeadsToThePrimary_ThatRespondsLate()
    {
        var map = new SiteMap(["kv:7400"], hasSeveralSites: false) { IsSurveyed = true };
        var standby = new WriteMode { Epoch = 2, Kind = WriteModeKind.Standby, PrimaryClusterId = 1 };
        map.Add("kv:7400", 2, new RoutesResponse { Site = new() { Mode = standby } });
        Assert.Null(map.Choose());

        map.Add($"{new SeedMachine("kv:7400", 1)}", 1, new RoutesResponse { Site = new() });

        Assert.Equal(1UL, map.Choose());
        Assert.True(map.MayMove);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void AnySite_IsTheOnlyClusterOfTheSeeds(bool hasSecond)
    {
        var map = new SiteMap(["a", "b"], hasSeveralSites: false) { AnySite = true, IsSurveyed = true };
        var standby = new WriteMode { Epoch = 2, Kind = WriteModeKind.Standby, PrimaryClusterId = 1 };
        map.Add("b", 2, new RoutesResponse { Site = new() { Mode = standby } });
        map.Add("a", hasSecond ? 1UL : 2UL, new RoutesResponse());

        Assert.Equal(hasSecond ? null : 2UL, map.Choose());
        Assert.Equal(hasSecond, map.FindConflict() is not null);
    }

    [Fact]
    public void Standby_IsNotUsed_WhileASilentSeedMayBeThePrimary()
    {
        Hear("b", WriteModeKind.Standby, primary: 1);
        _map.IsSurveyed = true;

        Assert.Null(_map.Choose());
        Assert.Contains("a, c did not respond", _map.Describe());
    }

    [Fact]
    public void NewClient_WaitsForAllSeeds_AndTakesTheHighestTerm()
    {
        Assert.Null(Hear("a", WriteModeKind.Writable, partner: 2));
        Assert.Null(Hear("b", WriteModeKind.Writable, term: 5));
        _map.IsSurveyed = true;

        Assert.Equal(2UL, _map.Choose());
    }

    [Fact]
    public void NewClient_BetweenTwoWritableSitesOfOneTerm_TakesNeither()
    {
        Hear("a", WriteModeKind.Writable, partner: 2);
        Hear("b", WriteModeKind.Writable);
        _map.IsSurveyed = true;

        Assert.Null(_map.Choose());
    }

    [Fact]
    public void Client_NeverReturnsToAnEarlierPrimary()
    {
        _map.IsSurveyed = true;
        Hear("a", WriteModeKind.Writable);
        Assert.Equal(2UL, Hear("b", WriteModeKind.Writable, term: 5, partner: 1));

        Assert.Equal(2UL, Hear("a", WriteModeKind.Writable));
        Assert.Null(Hear("b", WriteModeKind.Standby, term: 5, primary: 1));
        Assert.Equal(1UL, Hear("a", WriteModeKind.Writable, term: 6));
    }

    [Fact]
    public void Client_FollowsNoStranger_AndNoStandbyThatWasOnlyDetached()
    {
        _map.IsSurveyed = true;
        Hear("a", WriteModeKind.Writable);
        Assert.Equal(1UL, Hear("c", WriteModeKind.Writable, term: 9));

        Assert.Equal(1UL, Hear("b", WriteModeKind.Writable, partner: 1));
        Assert.Equal(1UL, Hear("a", WriteModeKind.Maintenance));
    }

    private ulong? Hear(string seed, WriteModeKind kind, ulong term = 0, ulong primary = 0, ulong partner = 0)
    {
        var mode = new WriteMode { Epoch = (term << 32) + ++_epoch, Kind = kind, PrimaryClusterId = primary };
        var site = new Site { Mode = mode, PartnerIds = { partner == 0 ? [] : new[] { partner } } };
        _map.Add(seed, (ulong)(seed[0] - 'a' + 1), new RoutesResponse { Site = site });
        return _map.Choose();
    }
}
