using Google.Protobuf;
using Kv.Protocol.V1;
using Kv.Store.Meta;
using Kv.Store.Tests.Loops;
using Kv.Store.Watching;

namespace Kv.Store.Tests.Watching;

/// <summary>The rules of the Change law that simulated worlds seldom reach.</summary>
public sealed class PollTests : IDisposable
{
    private readonly StoreGroup _group = new(3);
    private readonly ulong _start;
    private ulong _leader;

    public PollTests()
    {
        // In the first hour after 1970, sleeping regions sweep at once anyway.
        for (ulong store = 1; store <= 3; store++)
        {
            _group[store].Kill();
            _group[store].WallClockOffset = TimeSpan.FromDays(1);
            _group[store].Start();
        }

        _leader = _group.AwaitLeader();

        // The first poll wakes the region by a quorum round, which later polls rely on.
        _group.Pass(15_000);
        _start = Await(Poll(0, sync: true)).Changes.CurrentRevision;
    }

    public void Dispose() => _group.Dispose();

    [Fact]
    public void Touch_IsNoChange()
    {
        ulong put = Await(_group.Put(_leader, "a", "1")).Write.Revision;
        Write(new Mutation { Kind = MutationKind.Touch, Expected = new() { Revision = put }, TtlMs = 60_000 });

        Assert.Equal(put, Assert.Single(Await(Poll(_start)).Changes.Changes).Revision);
    }

    [Theory]
    [InlineData(MutationKind.Touch, false)]
    [InlineData(MutationKind.Touch, true)]
    [InlineData(MutationKind.Sequence, false)]
    [InlineData(MutationKind.Sequence, true)]
    public void TouchOrSequence_IsReportedOnlyToPollsThatAsk_AlsoInACatchUp(MutationKind kind, bool restarts)
    {
        ulong put = Await(_group.Put(_leader, "a", "1")).Write.Revision;
        Write(kind == MutationKind.Touch
            ? new Mutation { Kind = kind, Expected = new() { Revision = put }, TtlMs = 600_000 }
            : new Mutation { Kind = kind, Number = 1 });
        if (restarts)
        {
            Restart();
        }

        Assert.Empty(Await(Poll(put, sync: true)).Changes.Changes);
        Assert.Equal(
            ChangeKind.Touched, Assert.Single(Await(Poll(put, sync: true, touches: true)).Changes.Changes).Kind);
    }

    [Fact]
    public void EmptyResponse_MovesTheCursor()
    {
        StoreGroup.Answer poll = Poll(_start);
        _group.Settle();
        ulong other = Await(_group.Put(_leader, "z", "1")).Write.Revision;

        Assert.Equal(other, Assert.Single(Await(poll).Changes.Steps).Revision);
    }

    [Fact]
    public void Expiry_InASleepingRegion_ArrivesWithinTwoSeconds()
    {
        ulong put = Write(new Mutation { Kind = MutationKind.PutExpiring, TtlMs = 20_000 });
        _group.Pass(19_000);

        StoreGroup.Answer poll = Poll(put);
        _group.Pass(3_000);

        Assert.Equal(ChangeKind.Delete, Assert.Single(poll.Response!.Changes.Changes).Kind);
    }

    [Theory]
    [InlineData(true, 0, 0)]
    [InlineData(false, 100, 0)]
    [InlineData(false, 0, 30_000)]
    public void SleepingLeader_WithoutAQuorum_ServesNoPollThatIsFirstAheadOrLate(bool sync, ulong ahead, int lateMs)
    {
        _group.Pass(15_000 + lateMs);
        Assert.True(_group[_leader].Show().Status.Asleep);
        _group.Isolate(_leader);

        Assert.NotNull(Await(Poll(_start + ahead, sync, waitMs: 0)).Error);
    }

    [Fact]
    public void Delete_FollowedByASequenceOfItsKey_IsStillReportedAfterARestart()
    {
        ulong put = Await(_group.Put(_leader, "a", "1")).Write.Revision;
        Write(new Mutation { Kind = MutationKind.Delete });
        Write(new Mutation { Kind = MutationKind.Sequence, Number = 1 });
        Restart();

        Assert.Equal(ChangeKind.Delete, Assert.Single(Await(Poll(put, sync: true)).Changes.Changes).Kind);
    }

    /// <summary>The transaction may be acknowledged already, so the watch must not start before its change.</summary>
    [Fact]
    public void FirstPoll_OfAKeyWithAnIntent_WaitsForIt()
    {
        const ulong Stamp = 86_400_000_000 + 1_000_000_000;
        var session = ByteString.CopyFrom(new byte[16]);
        var hold = new TransactionStep
        {
            Identity = new WriteIdentity { Session = session, Sequence = 1, Stamp = Stamp },
            Transaction = new TransactionId { Session = session, Sequence = 2, Stamp = Stamp },
            Key = StoreGroup.KeyOf("x"),
            PatienceMs = 60_000,
            Mutations = { new Mutation { Key = StoreGroup.KeyOf("a"), Value = StoreGroup.KeyOf("new") } },
        };
        Assert.Null(Await(_group.Ask(_leader, new Request { Version = 1, Step = hold })).Error);

        Assert.NotNull(Await(Poll(_start, sync: true, waitMs: 0)).Error);
    }

    [Fact]
    public void MergedRegion_RemembersDeletesOnlyAboveTheHigherFloor()
    {
        var state = new AppliedState(default, default, Revision: 90, RegionTime: 0, Floor: 0);
        AppliedState low = state with { Kept = new KeptChanges(Until: 5, Floor: 10) };
        AppliedState high = state with { Kept = new KeptChanges(Until: 3, Floor: 40) };

        Assert.Equal(new KeptChanges(Until: 5, Floor: 40), KeptChanges.Merged(low, high));
        Assert.Equal(new KeptChanges(Until: 5, Floor: 90), KeptChanges.Merged(state, low));
    }

    private void Restart()
    {
        _group.Pass(3_000);
        for (ulong store = 1; store <= 3; store++)
        {
            _group[store].Kill();
            _group[store].Start();
        }

        _leader = _group.AwaitLeader();
    }

    private ulong Write(Mutation mutation)
    {
        mutation.Key = StoreGroup.KeyOf("a");
        return Await(_group.Ask(_leader, new Request { Write = new() { Mutations = { mutation } } })).Write.Revision;
    }

    private StoreGroup.Answer Poll(ulong revision, bool sync = false, uint waitMs = 5_000, bool touches = false)
    {
        var poll = new ChangesRequest { EndKey = StoreGroup.KeyOf("b"), Sync = sync, WaitMs = waitMs };
        poll.Touches = touches;
        poll.Steps.Add(new RevisionStep { Revision = revision });
        return _group.Ask(_leader, new Request { Changes = poll, RegionId = 2, Version = 1 });
    }

    private Response Await(StoreGroup.Answer answer)
    {
        Assert.True(_group.PassUntil(() => !answer.IsOpen, 60_000));
        return answer.Response!;
    }
}
