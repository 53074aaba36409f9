using Kv.Base;
using Kv.Engine.Memory;
using Kv.Protocol.V1;
using Kv.Raft;
using Kv.Store.Apply;
using Kv.Store.Regions;
using Kv.Store.Requests;
using Kv.Store.Sharing;
using Kv.Testing.Files;

namespace Kv.Store.Tests.Apply;

public sealed class ApplyLoopTests
{
    [Fact]
    public void Writes_BehindAnEntryThatStopsThePeer_GetAResponse_AndReturnTheirCredits()
    {
        using MemoryEngine engine = MemoryEngine.Open(new MemoryEngineDisk(new MemoryFileSystem()));
        using var rig = new ApplyRig(engine);
        var shares = new Shares(StoreOptions.Default, TimeProvider.System);
        var credits = new ProposalCredits(shares, bytesPerRegionMax: 1 << 20);
        using var loop = new ApplyLoop(
            index: 0, new ApplyBatch(engine, 1 << 20), [new RegionMemory(1 << 20, shares.Memory, loopCount: 1)],
            new RegionTable(), content: null!, views: null!, watch: null!, done: _ => { });
        loop.SetWake(() => { });
        var sink = new Sink();
        Assert.Null(credits.Take(rig.Applier.Handle, shares.Store, cost: 100, isUrgent: false));
        var write = new PendingWrite(7, sink, rig.Applier.Handle, 5, [], Instant.Never, credits) { Cost = 100 };
        Entry unknown = rig.EntryOf([200]);
        var behind = new Entry(new LogIndex(2), new Term(1), EntryKind.Empty, default, 0);

        loop.Post(new CommittedEntries(
            rig.Applier, [unknown, behind], [new ProposalBatch(behind.Index, behind.Term, [write], Instant.Zero)]));
        loop.RunOnce();

        Assert.NotNull(rig.Applier.StoppedBy);
        Assert.True(Assert.Single(sink.Responses).Error.MaybeApplied);
        Assert.Equal(0, shares.Writes.Used);
    }

    private sealed class Sink : IResponseSink
    {
        public List<Response> Responses { get; } = [];

        public void OnResponse(Response response) => Responses.Add(response);
    }
}
