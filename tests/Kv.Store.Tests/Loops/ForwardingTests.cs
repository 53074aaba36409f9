using Kv.Protocol.V1;

namespace Kv.Store.Tests.Loops;

public sealed class ForwardingTests : IDisposable
{
    private readonly StoreGroup _group = new(3);
    private readonly ulong _leader;
    private readonly ulong _follower;

    public ForwardingTests()
    {
        _leader = _group.AwaitLeader();
        _follower = (_leader % 3) + 1;
        _group.Pass(500);
    }

    public void Dispose() => _group.Dispose();

    [Fact]
    public void WriteAndRead_ReachTheLeaderThroughAFollower()
    {
        StoreGroup.Answer written = _group.Ask(_follower, Add(_leader));
        _group.Pass(100);
        StoreGroup.Answer read = _group.Ask(_follower, new Request
        {
            Get = new GetCommand { Key = StoreGroup.KeyOf("a") },
            Unreachable = new UnreachableLeader { StoreId = _leader, ForMs = 1_000 },
        });
        _group.Pass(100);

        Assert.NotEqual(0UL, written.Revision);
        Assert.Equal("1", read.Value);
    }

    [Fact]
    public void DuplicatedMessage_IsAppliedOnce_AlsoWithoutAWriteIdentity()
    {
        _group.Isolated = (from, to, envelope) =>
        {
            if (envelope.Forwarded is [{ Request: not null }])
            {
                _group.Isolated = null;
                _group.Deliver(from, to, envelope.Clone());
            }

            return null;
        };

        _group.Ask(_follower, Add(_leader));
        _group.Pass(100);

        Assert.Null(_group.Isolated);
        StoreGroup.Answer read = _group.Get(_leader, "a");
        _group.Pass(100);
        Assert.Equal("1", read.Value);
    }

    [Fact]
    public void LeaderDiesWithTheRequest_TheWriteMayHaveBeenApplied()
    {
        _group[_leader].Kill();

        StoreGroup.Answer answer = _group.Ask(_follower, Add(_leader));
        _group.Pass(1_500);

        Assert.True(answer.Error is { NotLeader: not null, MaybeApplied: true });
    }

    [Fact]
    public void LeaderNotHeardSinceTheClientLostIt_TheWriteIsDefinitelyRejected()
    {
        _group[_leader].Kill();
        _group.Pass(200);

        StoreGroup.Answer answer = _group.Ask(_follower, Add(_leader, forMs: 200));
        _group.Settle();

        Assert.True(answer.Error is { NotLeader: not null, MaybeApplied: false });
    }

    [Fact]
    public void AnotherStoreLeads_TheClientIsRedirected()
    {
        StoreGroup.Answer answer = _group.Ask(_follower, Add(unreachable: 6 - _leader - _follower));

        Assert.Equal(_leader, answer.Error!.NotLeader.Leader.StoreId);
    }

    private static Request Add(ulong unreachable, uint forMs = 1_000) => new()
    {
        Write = new WriteCommand
        {
            Mutations = { new Mutation { Kind = MutationKind.Add, Key = StoreGroup.KeyOf("a"), Number = 1 } },
        },
        Unreachable = new UnreachableLeader { StoreId = unreachable, ForMs = forMs },
    };
}
