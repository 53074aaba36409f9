// Owns which writes wait before they are proposed, so that no engine of their region has to stop writes
// (decision 0044). A write waits in the queue of the store that is under the most pressure. A part of the raft loop.
//
// Invariant: a write leaves its queue within WaitMsMax and a tick, and has no effect before it does.
using Kv.Base;
using Kv.Engine;
using Kv.Protocol;

namespace Kv.Store.Flow;

internal sealed class FlowControl(StoreContext context, StoreContacts contacts)
{
    /// <summary>Below the time after which a client gives an attempt up, and no longer knows its outcome.</summary>
    public const int WaitMsMax = 800;

    /// <summary>The writes that are released together share a round of consensus.</summary>
    private const int ReleaseIntervalMs = 5;

    private const int RetryAfterMs = 50;

    /// <summary>Of the stores that are under pressure, or still have waiting writes.</summary>
    private readonly SortedDictionary<StoreId, ThrottledWrites> _queues = [];

    private readonly List<WaitingWrite> _leaving = [];
    private readonly List<PendingWrite> _released = [];

    /// <summary>When <see cref="Release"/> has to be called next.</summary>
    public Instant Due { get; private set; } = Instant.Never;

    public FlowNumbers Numbers { get; private set; }

    /// <summary>Takes the writes that have to wait out of the list, and returns the list.</summary>
    public List<PendingWrite> Admit(List<PendingWrite> writes, Instant now)
    {
        if (_queues.Count > 0)
        {
            HoldSome(writes, now);
        }

        return writes;
    }

    /// <summary>The writes that may be proposed now. The list is valid until the next call.</summary>
    public List<PendingWrite> Release(Instant now)
    {
        _released.Clear();
        if (now < Due)
        {
            return _released;
        }

        Due = Instant.Never;
        foreach (ThrottledWrites queue in _queues.Values)
        {
            queue.Release(now, _leaving);
            Due = queue.IsEmpty ? Due : now.PlusMs(ReleaseIntervalMs);
        }

        _released.AddRange(_leaving.Select(static waiting => waiting.Write));
        CountLeaving(now, areRejected: false);
        return _released;
    }

    /// <summary>Follows the stores' backlogs, and rejects the writes that cannot wait any longer.</summary>
    public void Tick(Instant now)
    {
        Follow(context.Id, context.Engine.Backlog, now);
        foreach ((StoreId store, StoreContact contact) in contacts.All)
        {
            // A stalled store sends no heartbeats. Writers do not wait for it.
            EngineBacklog backlog = contact.Silent ? EngineBacklog.None : contact.Backlog;
            bool isCapped = backlog.Pressure > WriteRate.FollowerPressureMax;
            Follow(store, isCapped ? backlog with { Pressure = WriteRate.FollowerPressureMax } : backlog, now);
        }

        foreach ((StoreId store, ThrottledWrites queue) in _queues)
        {
            RejectOverdue(store, queue, now);
        }
    }

    private void HoldSome(List<PendingWrite> writes, Instant now)
    {
        int heldCount = writes.RemoveAll(
            write => !write.IsUrgent && QueueOf(write.Region.Descriptor)?.TryHold(write, now) == true);
        if (heldCount > 0 && Due == Instant.Never)
        {
            Due = now.PlusMs(ReleaseIntervalMs);
        }
    }

    private void Follow(StoreId store, EngineBacklog backlog, Instant now)
    {
        _queues.TryGetValue(store, out ThrottledWrites? queue);
        if (backlog.Pressure == 0 && queue is null or { IsEmpty: true })
        {
            _queues.Remove(store);
            return;
        }

        _queues[store] = queue ??= new ThrottledWrites(context.Options.ThrottledBytesPerSecondMax, now);
        queue.Backlog = backlog;
    }

    /// <summary>Null = no store of the region is under pressure.</summary>
    private ThrottledWrites? QueueOf(RegionDescriptor region)
    {
        ThrottledWrites? worst = null;
        foreach (PeerDescriptor peer in region.Peers)
        {
            if (_queues.TryGetValue(peer.Store, out ThrottledWrites? queue)
                && queue.Backlog.Pressure > (worst?.Backlog.Pressure ?? 0))
            {
                worst = queue;
            }
        }

        return worst;
    }

    /// <summary>The retry of a write whose region has a new leader finds that leader.</summary>
    private void RejectOverdue(StoreId store, ThrottledWrites queue, Instant now)
    {
        queue.RemoveOldest(
            waiting => now.MsSince(waiting.Since) >= WaitMsMax || now >= waiting.Write.Deadline
                || waiting.Write.Region.Leader.Peer != waiting.Write.Region.Self,
            _leaving);
        foreach (WaitingWrite waiting in _leaving)
        {
            waiting.Write.Fail(Errors.Busy(
                $"flow control slows writes until the engine of store {store} catches up: see 'kvctl explain store "
                    + $"{store}'",
                RetryAfterMs));
        }

        CountLeaving(now, areRejected: true);
    }

    private void CountLeaving(Instant now, bool areRejected)
    {
        Numbers = new FlowNumbers(
            Numbers.DelayedCount + _leaving.Count,
            Numbers.DelayedMs + _leaving.Sum(waiting => now.MsSince(waiting.Since)),
            Numbers.RejectedCount + (areRejected ? _leaving.Count : 0));
        _leaving.Clear();
    }
}
