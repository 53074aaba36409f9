using Kv.Protocol.V1;
using Kv.Store.Tests.Requests;

namespace Kv.Store.Tests.Expiring;

/// <summary>Values under a lease, through the door of a whole store (Expiry law).</summary>
public sealed class LeaseTests
{
    private const int LeaseMs = 10_000;

    /// <summary>A look of the store, and the answer to whoever asks then.</summary>
    private const int LookMs = 1_500;

    [Fact]
    public void Lease_KeepsOthersOut_UntilItWasNotRenewedForItsTime()
    {
        using var rig = new StoreRig();
        ulong first = Take(rig, "one").Revision;
        WriteResult refused = Take(rig, "two");
        Assert.Equal(WriteOutcome.ConditionFailed, refused.Outcome);
        Assert.Equal(("one", first), (refused.Results[0].Value.ToStringUtf8(), refused.Results[0].Revision));

        for (int i = 0; i < 5; i++)
        {
            rig.Pass(LeaseMs / 2);
            Assert.Equal(WriteOutcome.Applied, Touch(rig, first).Outcome);
        }

        Assert.Equal(WriteOutcome.Applied, rig.Write(Check(first), Put("job", "1")).Outcome);
        rig.Pass(LeaseMs - 100);
        Assert.Equal(WriteOutcome.ConditionFailed, Take(rig, "two").Outcome);
        rig.Pass(LookMs);
        WriteResult taken = Take(rig, "two");
        Assert.Equal(WriteOutcome.Applied, taken.Outcome);
        Assert.True(taken.Revision > first);

        Assert.Equal(WriteOutcome.ConditionFailed, Touch(rig, first).Outcome);
        Assert.Equal(WriteOutcome.ConditionFailed, rig.Write(Check(first), Put("job", "1 again")).Outcome);
        Assert.Equal(WriteOutcome.Applied, rig.Write(Check(taken.Revision), Put("job", "2")).Outcome);
        Assert.Equal("2", rig.Get("job"));
    }

    [Fact]
    public void GetOfALock_CountsAsALeaseRead_NotAsADiskRead()
    {
        using var rig = new StoreRig();
        rig.Write(new Mutation { Kind = MutationKind.PutLease, Key = StoreRig.Text("k"), TtlMs = LeaseMs });

        Assert.Equal("", rig.Get("k"));

        Assert.Equal((1, 0), (rig.Status().LeaseReadCount, rig.Status().DiskReadCount));
    }

    /// <summary>Whoever waits for a lock reads it, and need not wait for the next look at all leases.</summary>
    [Fact]
    public void LeaseThatIsOver_EndsWhenItIsRead()
    {
        using var rig = new StoreRig();
        Take(rig, "one");
        rig.Pass(LookMs);
        rig.Stand(LeaseMs - LookMs);
        Assert.Equal("one", rig.Get("lock"));
        rig.Pass(50);
        Assert.Null(rig.Get("lock"));
    }

    [Fact]
    public void Touch_OfAValueThatEnds_HasItEndLater_AndNeedsItToBeAsExpected()
    {
        using var rig = new StoreRig();
        ulong revision = rig.Write(new Mutation
        {
            Kind = MutationKind.PutExpiring,
            Key = StoreRig.Text("lock"),
            Value = StoreRig.Text("s"),
            TtlMs = LeaseMs,
        }).Revision;
        rig.Pass(LeaseMs / 2);
        Assert.Equal(WriteOutcome.ConditionFailed, Touch(rig, revision + 1).Outcome);
        Assert.Equal(WriteOutcome.Applied, Touch(rig, revision).Outcome);
        rig.Stand((LeaseMs / 2) + 100);
        Assert.Equal("s", rig.Get("lock"));
        rig.Stand(LeaseMs / 2);
        Assert.Null(rig.Get("lock"));
        Assert.Equal(WriteOutcome.ConditionFailed, Touch(rig, revision).Outcome);
    }

    private static WriteResult Take(StoreRig rig, string owner) => rig.Write(new Mutation
    {
        Kind = MutationKind.PutLease,
        Key = StoreRig.Text("lock"),
        Value = StoreRig.Text(owner),
        TtlMs = LeaseMs,
    });

    private static WriteResult Touch(StoreRig rig, ulong revision) => rig.Write(new Mutation
    {
        Kind = MutationKind.Touch,
        Key = StoreRig.Text("lock"),
        Expected = new Expectation { Revision = revision },
        TtlMs = LeaseMs,
    });

    private static Mutation Check(ulong revision) => new()
    {
        Kind = MutationKind.Check,
        Key = StoreRig.Text("lock"),
        Expected = new Expectation { Revision = revision },
    };

    private static Mutation Put(string key, string value) => new()
    {
        Key = StoreRig.Text(key),
        Value = StoreRig.Text(value),
    };
}
