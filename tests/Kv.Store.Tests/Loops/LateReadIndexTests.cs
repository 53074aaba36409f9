using Kv.Protocol.Raft.V1;
using Kv.Protocol.V1;
using Kv.Raft;

namespace Kv.Store.Tests.Loops;

/// <summary>Every ReadIndex attempt has a new id, so a late response cannot complete a later one (Read law).</summary>
public sealed class LateReadIndexTests
{
    [Fact]
    public void C3_ResponseArrivesAfterTheRetry_ReadThatJoinedTheRetryIsNotStale()
    {
        using var group = new StoreGroup(3);
        ulong leader = group.AwaitLeader();
        ulong follower = (leader % 3) + 1;
        group.Put(leader, "a", "old");
        group.Pass(300);

        // The request reaches the leader, and the response is delayed.
        group.Isolated = (_, _, envelope) => envelope.Messages.Any(Is(MessageKind.ReadIndex)) ? follower : null;
        group.Get(follower, "a", ReadMode.ReadIndex);
        group.Pass(20);
        var late = new StoreEnvelope { Messages = { group.Sent.Single(Is(MessageKind.ReadIndexResponse)) } };
        StoreGroup.Answer put = group.Put(leader, "a", "new");
        group.Pass(20);
        Assert.True(put.Revision > 0);
        StoreGroup.Answer read = group.Get(follower, "a", ReadMode.ReadIndex);

        // After half a second the follower asks again, for both reads.
        group.Pass(700);
        group.Heal();
        group.Deliver(leader, follower, late);
        group.Isolate(follower);
        group.Settle();

        Assert.True(read.IsOpen, $"the read returned {read.Value}");
        group.Heal();
        group.Pass(2_000);
        Assert.Equal("new", read.Value);
    }

    private static Func<RaftMessage, bool> Is(MessageKind kind) => message => message.Kind == (uint)kind;
}
