using Kv.Protocol.Placement.V1;
using Kv.Protocol.V1;

namespace Kv.Placement.Tests;

/// <summary>Stores that join or restart with another store's client address.</summary>
public class AddressClaimTests
{
    private static readonly string Third = DriverWorld.Info(3).ClientAddress;

    private readonly DriverWorld _world = new();

    public AddressClaimTests()
    {
        _world.TakeOver(term: 1);
        _world.ReportAll();
    }

    private IEnumerable<ulong> Rejected =>
        _world.Sent.Where(static sent => sent.Orders.Rejection is not null).Select(static sent => sent.Store.Value);

    [Fact]
    public void Join_IsRejected_OnceTheHolderHasReportedAgain()
    {
        Assert.Contains($"address {Third} is that of store 3", Join().NotReady, StringComparison.Ordinal);

        _world.ReportAll();

        Assert.Contains("store 3 is running", Join().Refusal, StringComparison.Ordinal);
        Assert.Equal(3, _world.Status().Stores.Count);
    }

    [Fact]
    public void Join_ReplacesAHolderThatHasJustDied()
    {
        Assert.NotNull(Join().NotReady);

        _world.AdvanceMs(_world.Options.StoreLeaseMs);

        Assert.True(Join().Response!.StoreId > 3);
    }

    [Fact]
    public void Restart_OfAReplacedStore_IsRejectedWhileItsSuccessorRuns()
    {
        Join();
        _world.AdvanceMs(_world.Options.StoreLeaseMs);
        ulong successor = Join().Response!.StoreId;

        for (int round = 0; round < 2; round++)
        {
            Report(successor, Third);
            Report(3, Third);
        }

        Assert.Equal([3UL], Rejected);
    }

    [Fact]
    public void Restart_IsRejectedOnceTheHolderReports_AlsoByTheNextDriver()
    {
        Report(2, Third);
        Report(2, Third);
        Assert.Empty(Rejected);

        _world.MoveTo(_world.NewDriver(), term: 2);
        for (int round = 0; round < 2; round++)
        {
            Report(3, Third);
            Report(2, Third);
        }

        Assert.Equal([2UL], Rejected);
    }

    [Fact]
    public void Restart_OfTwoStoresThatSwapAddresses_IsAccepted()
    {
        for (int round = 0; round < 3; round++)
        {
            Report(2, Third);
            Report(3, DriverWorld.Info(2).ClientAddress);
        }

        Assert.Empty(Rejected);
        _world.MoveTo(_world.NewDriver(), term: 2);
        Assert.Equal(Third, _world.Status().Stores.Single(static one => one.Store.Id == 2).Store.ClientAddress);
    }

    [Fact]
    public void Join_AfterAnUnsafeRecovery_IsAccepted_AlthoughTheSurvivorWouldBootstrapAlone()
    {
        var world = new DriverWorld(options: new PlacementOptions { BootstrapsAloneBy = "cluster.founding=auto" });
        world.Lost.UnionWith([2, 3]);
        world.TakeOver(term: 1);
        for (int second = 0; second < 30; second++)
        {
            world.Report(1, full: true, stopping: false, Recovered(1), Recovered(2));
            world.AdvanceMs(1_000);
        }

        Assert.Single(world.Status().Stores);
        Assert.NotNull(Join(world).Response);

        static RegionReport Recovered(ulong id) => DriverWorld.Region(id, "", "", leaderStore: 1, at: 1, stores: 1);
    }

    private void Report(ulong store, string client) =>
        _world.Report(store, report => report.Info.ClientAddress = client, []);

    private JoinAnswer Join(DriverWorld? world = null)
    {
        world ??= _world;
        JoinAnswer? answer = null;
        var store = new StoreInfo { PeerAddress = "10.0.0.9:7401", ClientAddress = Third };
        var request = new JoinRequest { Store = store, Attempt = 5, NewestProtocol = Protocol.ProtocolVersion.Newest };
        world.Driver.Join(request, given => answer = given);
        world.Run();
        return answer!.Value;
    }
}
