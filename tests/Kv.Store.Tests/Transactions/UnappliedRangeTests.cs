using Google.Protobuf;
using Kv.Protocol.V1;
using Kv.Store.Tests.Loops;

namespace Kv.Store.Tests.Transactions;

/// <summary>A leader checks a Decide's ranges while its apply loop is behind (Range law).</summary>
public sealed class UnappliedRangeTests
{
    [Theory]
    [InlineData("c", false)]
    [InlineData("g", true)]
    public void Write_ThatIsCommittedAndNotApplied_Counts(string key, bool commits)
    {
        using var group = new StoreGroup(3);
        ulong leader = group.AwaitLeader();
        StoreGroup.Answer first = group.Put(leader, "a", "1");
        group.Pass(100);
        group[leader].Held.Add("apply");
        group.Put(leader, key, "other");
        group.Pass(50);
        var range = new Mutation { Kind = MutationKind.CheckRange, Key = StoreGroup.KeyOf("b") };
        range.EndKey = StoreGroup.KeyOf("f");
        var identity = new WriteIdentity { Session = ByteString.CopyFrom(new byte[16]), Sequence = 1 };
        identity.Stamp = first.Response!.RegionTime;
        var step = new TransactionStep { Kind = StepKind.Decide, Identity = identity };
        step.Mutations.Add([new Mutation { Key = StoreGroup.KeyOf("d") }, range]);

        StoreGroup.Answer decide = group.Ask(leader, new Request { Step = step });
        group.Pass(50);
        group[leader].Held.Clear();

        Assert.True(group.PassUntil(() => !decide.IsOpen, 1_000));
        Assert.Equal((commits, !commits), (decide.Revision > 0, decide.Error?.NeedsIntents is not null));
    }
}
