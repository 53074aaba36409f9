using Kv.Protocol;
using Kv.Protocol.Placement.V1;
using Kv.Protocol.V1;

namespace Kv.Placement.Tests;

public class ProtocolRaiseTests
{
    private const ulong Attempt = 9;

    [Fact]
    public void EveryStoreKnowsANewerVersion_ItIsRecordedAndInForce()
    {
        var world = new DriverWorld();
        world.TakeOver(term: 5);
        Tell(world, 1, ProtocolVersion.Newest);
        Tell(world, 2, ProtocolVersion.Newest);
        world.AdvanceMs(3_000);
        Assert.Equal(ProtocolVersion.Oldest, world.ProtocolInForce);
        Assert.Equal([3UL], world.Status().OlderStores);

        Tell(world, 3, ProtocolVersion.Newest);
        world.AdvanceMs(3_000);
        Assert.Equal(ProtocolVersion.Newest, world.ProtocolInForce);
        ClusterStatusResponse status = world.Status();
        Assert.Equal(ProtocolVersion.Newest, status.ProtocolVersion);
        Assert.Empty(status.OlderStores);
    }

    [Fact]
    public void UpgradeIsHeld_TheVersionRisesOnlyAfterTheHold()
    {
        var world = new DriverWorld();
        world.TakeOver(term: 5);
        Hold("true");
        TellAll(world);
        world.AdvanceMs(3_000);
        Assert.Equal(ProtocolVersion.Oldest, world.ProtocolInForce);

        Hold("");
        world.AdvanceMs(3_000);
        Assert.Equal(ProtocolVersion.Newest, world.ProtocolInForce);

        void Hold(string value) => Assert.Null(world.Ask<ChangeStoreResponse>((driver, done) => driver.Ask(
            new ChangeStoreRequest { StoreId = 2, Labels = { [ProtocolVersion.HoldLabel] = value } }, done)).Refusal);
    }

    /// <summary>A store that has not reported may run the previous release.</summary>
    [Fact]
    public void OneStoreDoesNotSayWhatItKnows_NothingChanges()
    {
        var world = new DriverWorld();
        world.TakeOver(term: 5);
        Tell(world, 1, ProtocolVersion.Newest);
        Tell(world, 2, ProtocolVersion.Newest);
        Tell(world, 3, 0);
        world.AdvanceMs(10_000);
        Assert.Equal(ProtocolVersion.Oldest, world.ProtocolInForce);
    }

    /// <summary>Nobody uses a version that might not be recorded: the next driver would not know of it.</summary>
    [Fact]
    public void RecordIsNotCommittedYet_NothingIsInForce()
    {
        var world = new DriverWorld();
        world.TakeOver(term: 5);
        world.ProposalsHang = true;
        TellAll(world);
        world.AdvanceMs(5_000);
        Assert.Equal(ProtocolVersion.Oldest, world.ProtocolInForce);
        Assert.NotNull(Join(world, ProtocolVersion.Newest - 1).Refusal);

        world.EndHanging();
        world.AdvanceMs(2_000);
        Assert.Equal(ProtocolVersion.Newest, world.ProtocolInForce);
    }

    [Fact]
    public void AnotherStoreTakesOver_ItHearsOfTheVersionFromTheRecord()
    {
        var world = new DriverWorld();
        world.TakeOver(term: 5);
        TellAll(world);
        world.AdvanceMs(3_000);
        world.ForgetProtocol();
        world.MoveTo(world.NewDriver(), term: 6);
        world.AdvanceMs(1_000);
        Assert.Equal(ProtocolVersion.Newest, world.ProtocolInForce);
    }

    /// <summary>A cluster whose upgrade has been held since an early release has such a record.</summary>
    [Fact]
    public void RecordIsBelowTheStoresVersion_TheStoresVersionCounts()
    {
        var world = new DriverWorld();
        world.MoveTo(world.NewDriver(world.Seed with { ProtocolVersion = 6 }), term: 5);
        world.AdvanceMs(3_000);

        Assert.NotNull(Join(world, ProtocolVersion.Oldest - 1).Refusal);
        Assert.Equal(ProtocolVersion.Oldest, Join(world, ProtocolVersion.Oldest).Response!.ProtocolVersion);
    }

    [Fact]
    public void StoreThatJoins_HearsWhatIsInForce()
    {
        var world = new DriverWorld();
        world.TakeOver(term: 5);
        TellAll(world);
        world.AdvanceMs(3_000);
        Assert.Equal(ProtocolVersion.Newest, Join(world, ProtocolVersion.Newest).Response!.ProtocolVersion);
    }

    private static void TellAll(DriverWorld world)
    {
        for (ulong store = 1; store <= 3; store++)
        {
            Tell(world, store, ProtocolVersion.Newest);
        }
    }

    private static void Tell(DriverWorld world, ulong store, uint newest) =>
        world.Report(store, report => report.NewestProtocol = newest, []);

    private static JoinAnswer Join(DriverWorld world, uint newest)
    {
        JoinAnswer? answer = null;
        var request = new JoinRequest { Store = DriverWorld.Info(9), Attempt = Attempt, NewestProtocol = newest };
        world.Driver.Join(request, given => answer = given);
        world.Run();
        return answer!.Value;
    }
}
