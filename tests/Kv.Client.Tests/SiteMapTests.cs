using Kv.Client.Core;
using Kv.Protocol.V1;

namespace Kv.Client.Tests;

/// <summary>The choice of a site (Site law). Seed "a" leads to cluster 1, "b" to 2, and "c" to 3.</summary>
public sealed class SiteMapTests
{
    private readonly SiteMap _map = new(["b", "a", "c"], hasSeveralSites: false);
    private ulong _epoch = 1;

    [Fact]
    public void ClusterWithoutPartners_IsUsedAtItsFirstResponse()
    {
        Assert.Equal(1UL, Hear("a", WriteModeKind.Writable));
        Assert.False(_map.MayHaveRival);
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
    public void Standby_IsUsed_IfItAdvertisesTheSilentSeeds()
    {
        var routes = new RoutesResponse { Site = new() { Mode = new() { Epoch = 2, Kind = WriteModeKind.Standby } } };
        routes.Stores.Add("abc".Select(name => new StoreInfo { ClientAddress = $"{name}" }));
        _map.Add("b", 2, routes);

        Assert.Equal(new SiteChoice(2, HasAllSeeds: true), _map.Choose());
    }

    [Fact]
    public void NewClient_WaitsForAllSeeds_AndTakesTheHighestTerm()
    {
        Assert.Null(Hear("a", WriteModeKind.Writable, partner: 2));
        Assert.Null(Hear("b", WriteModeKind.Writable, term: 5));
        _map.IsSurveyed = true;

        Assert.Equal(2UL, _map.Choose()?.ClusterId);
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
        Hear("a", WriteModeKind.Writable);
        Assert.Equal(2UL, Hear("b", WriteModeKind.Writable, term: 5, partner: 1));

        Assert.Equal(2UL, Hear("a", WriteModeKind.Writable));
        Assert.Null(Hear("b", WriteModeKind.Standby, term: 5, primary: 1));
        Assert.Equal(1UL, Hear("a", WriteModeKind.Writable, term: 6));
    }

    [Fact]
    public void Client_FollowsNoStranger_AndNoStandbyThatWasOnlyDetached()
    {
        Hear("a", WriteModeKind.Writable);
        Assert.Equal(1UL, Hear("c", WriteModeKind.Writable, term: 9));

        Assert.Equal(1UL, Hear("b", WriteModeKind.Writable, partner: 1));
        Assert.Equal(1UL, Hear("a", WriteModeKind.Maintenance));
    }

    [Fact]
    public void SwitchoverWithoutATerm_IsFollowed_SinceTheFormerPrimaryNamesItsSuccessor()
    {
        Hear("a", WriteModeKind.Writable);
        Hear("b", WriteModeKind.Standby, primary: 1);
        Assert.Null(Hear("a", WriteModeKind.Demoted, primary: 2));

        Assert.Equal(2UL, Hear("b", WriteModeKind.Writable));
    }

    private ulong? Hear(string seed, WriteModeKind kind, ulong term = 0, ulong primary = 0, ulong partner = 0)
    {
        var mode = new WriteMode { Epoch = (term << 32) + ++_epoch, Kind = kind, PrimaryClusterId = primary };
        var site = new Site { Mode = mode, PartnerIds = { partner == 0 ? [] : new[] { partner } } };
        _map.Add(seed, (ulong)(seed[0] - 'a' + 1), new RoutesResponse { Site = site });
        return _map.Choose()?.ClusterId;
    }
}
