using Kv.Protocol.V1;
using Kv.Store.Regions;
using Kv.Store.Requests;
using Kv.Store.Tests.Loops;
using Kv.Store.Watching;

namespace Kv.Store.Tests.Watching;

/// <summary>A parked poll gets one response, also if another thread changes its region during a tick.</summary>
public sealed class ParkedPollTests : IDisposable
{
    private readonly StoreGroup _group = new(3);
    private readonly ulong _leader;
    private readonly RegionHandle _region;

    public ParkedPollTests()
    {
        _leader = _group.AwaitLeader();
        _region = _group[_leader].Store!.Table.Find(_group.Regions[^1].Id)!;
    }

    public void Dispose() => _group.Dispose();

    [Fact]
    public void Region_IsRemovedWhileATickRespondsToOnePoll_ItsOtherPollsGetAResponse()
    {
        StoreGroup.Answer first = _group.Ask(_leader, Poll(0, waitMs: 0));
        Assert.True(_group.PassUntil(() => !first.IsOpen, 5_000));
        ulong revision = Assert.Single(first.Response!.Changes.Steps).Revision;
        StoreGroup.Answer later = _group.Ask(_leader, Poll(revision, waitMs: 5_000));
        _group[_leader].Store!.Door.Submit(Poll(revision, waitMs: 1_000), new RemovingSink(_region));

        Assert.True(_group.PassUntil(() => _region.IsGone, 2_000));
        Assert.True(later.IsOpen);

        Assert.True(_group.PassUntil(() => !later.IsOpen, 1_000));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Condition_ChangesWhilePollsAreTaken_EachPollIsEitherTakenOrStillParked(int changesAfter)
    {
        var parked = new ParkedPolls();
        ChangePoll[] polls =
            [.. Enumerable.Range(0, 2).Select(_ => new ChangePoll(Poll(1, 0), new StoreGroup.Answer(), _region, 1, 1))];
        Array.ForEach(polls, parked.Add);
        List<ChangePoll> taken = [];
        int tests = 0;

        parked.Take(_ => tests++ < changesAfter, taken);
        Assert.Equal(polls.Length, taken.Count + parked.Count);
        parked.Take(static _ => true, taken);

        Assert.Equal(polls, taken);
    }

    private Request Poll(ulong revision, uint waitMs) => new()
    {
        RegionId = _region.Id.Value,
        Version = 1,
        Changes = new ChangesRequest
        {
            EndKey = StoreGroup.KeyOf("b"),
            WaitMs = waitMs,
            Steps = { new RevisionStep { Revision = revision } },
        },
    };

    private sealed class RemovingSink(RegionHandle region) : IResponseSink
    {
        public void OnResponse(Response response) => region.IsGone = true;
    }
}
