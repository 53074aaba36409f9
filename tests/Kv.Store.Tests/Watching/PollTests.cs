using Kv.Protocol.V1;
using Kv.Store.Tests.Loops;

namespace Kv.Store.Tests.Watching;

/// <summary>The rules of the Change law that simulated worlds seldom reach.</summary>
public sealed class PollTests : IDisposable
{
    private readonly StoreGroup _group = new(3);
    private readonly ulong _leader;
    private readonly ulong _start;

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

    private ulong Write(Mutation mutation)
    {
        mutation.Key = StoreGroup.KeyOf("a");
        return Await(_group.Ask(_leader, new Request { Write = new() { Mutations = { mutation } } })).Write.Revision;
    }

    private StoreGroup.Answer Poll(ulong revision, bool sync = false, uint waitMs = 5_000)
    {
        var poll = new ChangesRequest { EndKey = StoreGroup.KeyOf("b"), Sync = sync, WaitMs = waitMs };
        poll.Steps.Add(new RevisionStep { Revision = revision });
        return _group.Ask(_leader, new Request { Changes = poll, RegionId = 2, Version = 1 });
    }

    private Response Await(StoreGroup.Answer answer)
    {
        Assert.True(_group.PassUntil(() => !answer.IsOpen, 60_000));
        return answer.Response!;
    }
}
