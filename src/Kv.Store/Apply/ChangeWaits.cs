// Owns the regions that wait for a flush before they apply a split, a merge or a change of membership. Such a change
// is written durably. While the engine skips its WAL, that needs the region's earlier batches to be durable, which
// takes a flush. Only this region waits for it here, and the apply loops continue with the others (Cut law).
//
// Invariant: the entries of a region are passed on in their order. Only the raft loop calls it.
using Kv.Base;
using Kv.Engine;

namespace Kv.Store.Apply;

/// <param name="engine">The store's.</param>
/// <param name="pass">Hands work to the apply loops.</param>
/// <param name="afterFlush">Makes the engine durable on another loop, then runs the action in the raft loop.</param>
internal sealed class ChangeWaits(IEngine engine, Action<ApplyWork> pass, Action<Action> afterFlush)
{
    /// <summary>The first work of each list begins with the change. ApplyDelays bounds the bytes (Queue law).</summary>
    private readonly Dictionary<RegionApplier, List<CommittedEntries>> _waiting = [];

    public long WaitingBytes { get; private set; }

    public void Post(ApplyWork work)
    {
        if (work is CommittedEntries entries)
        {
            Post(entries, followsFlush: false);
            return;
        }

        if (work is not (ApplyPing or UnloadOutcomes))
        {
            // This work may rely on all that was posted before it. The changes then flush in the apply loop.
            foreach (RegionApplier region in _waiting.Keys.OrderBy(static one => one.Handle.Id).ToArray())
            {
                TakeWaiting(region).ForEach(pass);
            }
        }

        pass(work);
    }

    private void Post(CommittedEntries work, bool followsFlush)
    {
        if (_waiting.Count > 0 && _waiting.TryGetValue(work.Applier, out List<CommittedEntries>? waiting))
        {
            waiting.Add(work);
            WaitingBytes += work.Bytes;
            return;
        }

        int change = engine.SkipsWal ? work.FindChange(from: followsFlush ? 1 : 0) : -1;
        if (change < 0)
        {
            pass(followsFlush ? work with { FollowsFlush = true } : work);
            return;
        }

        if (change > 0)
        {
            pass(work.Slice(0, change) with { FollowsFlush = followsFlush });
        }

        WaitForFlush(work.Slice(change, work.Entries.Count));
    }

    private void WaitForFlush(CommittedEntries work)
    {
        List<CommittedEntries> waiting = [work];
        WaitingBytes += work.Bytes;
        _waiting.Add(work.Applier, waiting);
        pass(new ApplyPing(0, () => afterFlush(() => Resume(work.Applier, waiting))));
    }

    private void Resume(RegionApplier region, List<CommittedEntries> waiting)
    {
        // Otherwise they were passed on meanwhile, and a later change needs a later flush.
        if (_waiting.GetValueOrDefault(region) != waiting)
        {
            return;
        }

        TakeWaiting(region);
        for (int i = 0; i < waiting.Count; i++)
        {
            Post(waiting[i], followsFlush: i == 0);
        }
    }

    private List<CommittedEntries> TakeWaiting(RegionApplier region)
    {
        _waiting.Remove(region, out List<CommittedEntries>? waiting);
        WaitingBytes -= waiting!.Sum(static work => work.Bytes);
        Invariant.Require(WaitingBytes >= 0);
        return waiting!;
    }
}
