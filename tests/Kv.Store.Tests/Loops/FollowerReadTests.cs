using Kv.Protocol.V1;
using Kv.Store.Requests;

namespace Kv.Store.Tests.Loops;

/// <summary>The apply loop acknowledges a write before the raft loop hears that it is applied (Read law).</summary>
public sealed class FollowerReadTests
{
    [Fact]
    public void LeadersApplyLoopPausesAfterItsResponse_AFollowerReadSeesTheWrite()
    {
        using var group = new StoreGroup(3);
        ulong leader = group.AwaitLeader();
        group.Put(leader, "a", "old");
        group.Pass(300);
        StoreGroup.Answer? read = null;
        var mutation = new Mutation { Key = StoreGroup.KeyOf("a"), Value = StoreGroup.KeyOf("new") };
        var put = new Request { Write = new WriteCommand { Mutations = { mutation } } };

        group[leader].Store!.Door.Submit(put, new Callback(() =>
        {
            // All other loops run while the apply loop is in the middle of its turn.
            group[leader].Held.Add("apply");
            read = group.Get((leader % 3) + 1, "a", ReadMode.ReadIndex);
            group.Settle();
            group[leader].Held.Clear();
        }));
        group.Settle();

        // No time has passed, so the follower has not waited for a heartbeat.
        Assert.Equal("new", read?.Value);
    }

    private sealed class Callback(Action onResponse) : IResponseSink
    {
        public void OnResponse(Response response)
        {
            Assert.NotNull(response.Write);
            onResponse();
        }
    }
}
