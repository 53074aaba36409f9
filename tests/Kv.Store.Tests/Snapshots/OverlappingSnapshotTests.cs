using Kv.Protocol.Placement.V1;
using Kv.Protocol.Raft.V1;
using Kv.Store.Tests.Loops;
using Kv.Store.Tests.Regions;

namespace Kv.Store.Tests.Snapshots;

public sealed class OverlappingSnapshotTests
{
    private const ulong Parent = 2;
    private const ulong Child = 50;

    /// <summary>Row E6: each fits while it is received, and only the raft loop sees that they overlap.</summary>
    [Fact]
    public void E6_SnapshotsFromBeforeAndAfterASplitArriveTogether_TheRegionsDoNotOverlap()
    {
        using var group = new StoreGroup(3, peers: 2);
        group.Put(group.AwaitLeader(), "z", "1");
        var chunks = new Dictionary<ulong, (ulong From, StoreEnvelope Envelope)>();
        group.Isolated = (from, _, envelope) =>
        {
            // The first snapshot of each region is recorded, and lost on the way.
            if (envelope.SnapshotChunks.FirstOrDefault(static chunk => chunk.Manifest is not null) is { } first)
            {
                var copy = new StoreEnvelope { SnapshotChunks = { envelope.SnapshotChunks } };
                chunks.TryAdd(first.RegionId, (from, copy.Clone()));
                envelope.SnapshotChunks.Clear();
            }

            return null;
        };
        group.ChangePeer(Parent, PeerStepKind.AddLearner, peer: 23, store: 3);
        Assert.True(group.PassUntil(() => chunks.ContainsKey(Parent), 10_000));
        group.Split(Parent, "m"u8.ToArray(), Child);
        Assert.True(group.PassUntil(() => chunks.ContainsKey(Child), 10_000));
        group.Isolated = null;

        group.Deliver(chunks[Child].From, 3, chunks[Child].Envelope);
        group.Deliver(chunks[Parent].From, 3, chunks[Parent].Envelope);
        group.Pass(60_000);

        Assert.Equal([Parent, Child], group[3].Store!.Regions().Select(static region => region.Id.Value));
        Assert.False(group[3].Store!.Regions()[0].Overlaps(group[3].Store!.Regions()[1]));
    }
}
