using Google.Protobuf;
using Kv.Protocol.V1;
using Kv.Store.Tests.Loops;

namespace Kv.Store.Tests.Transactions;

public sealed class StagingTests
{
    [Theory]
    [InlineData(0, 1_000, true)]
    [InlineData(0, 64_000, false)]
    [InlineData(80, 64_000, true)]
    [InlineData(80, 800_000, false)]
    public void ParallelCommits_AreOffered_WhileWritesOnlyWaitForTheNetwork(
        int roundTripMs, int waitingBytes, bool isOffered)
    {
        using var group = new StoreGroup(3);
        group.InTransit = (_, _, envelope) => envelope.Heartbeat?.Link?.Echo -= 1_000 * roundTripMs;
        ulong leader = group.AwaitLeader();
        StoreGroup.Answer first = group.Put(leader, "first", "1");
        group.Pass(5_000);

        group.Put(leader, "waiting", new string('x', waitingBytes));
        StoreGroup.Answer answer = group.Ask(leader, new Request { Step = NewIntent(first.Response!.RegionTime) });
        group.Pass(500);

        Assert.NotNull(answer.Response?.Write);
        Assert.Equal(isOffered, answer.Response.AllowsStaging);
    }

    private static TransactionStep NewIntent(ulong stamp)
    {
        ByteString session = ByteString.CopyFromUtf8("sixteen letters.");
        return new TransactionStep
        {
            Identity = new WriteIdentity { Session = session, Sequence = 2, Stamp = stamp },
            Transaction = new TransactionId { Session = session, Sequence = 1, Stamp = stamp },
            Key = StoreGroup.KeyOf("primary"),
            PatienceMs = 1_000,
            Mutations = { new Mutation { Key = StoreGroup.KeyOf("other") } },
        };
    }
}
