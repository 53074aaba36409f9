using Kv.Protocol.V1;
using Kv.Store.Tests.Loops;

namespace Kv.Store.Tests.Expiring;

/// <summary>A lease does not end early (Expiry law).</summary>
public sealed class LeaseRaceTests
{
    private const int LeaseMs = 10_000;

    [Fact]
    public void NewLeader_GivesTheLeaseItsFullTimeAgain()
    {
        using var group = new StoreGroup(3);
        ulong old = group.AwaitLeader();
        Write(group, old, Take());
        group.Pass(LeaseMs - 2_000);

        group[old].Kill();
        group.Pass(LeaseMs);
        Assert.Equal("owner", Read(group));

        group.Pass(5_000);
        Assert.Null(Read(group));
    }

    [Fact]
    public void RenewalThatIsNotAppliedYet_WinsOverTheRemovalProposedAfterIt()
    {
        using var group = new StoreGroup(1);
        StoreGroup.Answer taken = Write(group, group.AwaitLeader(), Take());
        group.Pass(LeaseMs - 500);

        group[1].Held.Add("apply");
        var held = new Expectation { Revision = taken.Revision };
        StoreGroup.Answer renewed = Write(group, 1, new Mutation { Kind = MutationKind.Touch, Expected = held });
        group.Pass(2_500);
        group[1].Held.Clear();
        group.Pass(500);

        Assert.Equal(WriteOutcome.Applied, renewed.Response!.Write.Outcome);
        Assert.Equal("owner", Read(group));
    }

    private static Mutation Take() => new() { Kind = MutationKind.PutLease, Value = StoreGroup.KeyOf("owner") };

    private static StoreGroup.Answer Write(StoreGroup group, ulong store, Mutation mutation)
    {
        mutation.Key = StoreGroup.KeyOf("lock");
        mutation.TtlMs = LeaseMs;
        return group.Ask(store, new Request { Write = new WriteCommand { Mutations = { mutation } } });
    }

    private static string? Read(StoreGroup group) => Regions.RegionOrders.Read(group, "lock");
}
