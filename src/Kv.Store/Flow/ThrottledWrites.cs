// Owns the writes that wait because of one store's engine. A flow is the small or the large writes of one tenant. The
// flow that was served least goes next, so bulk writers are slowed first (Share law).
//
// Invariant: a flow exists exactly while it has waiting writes. Their credits bound them (Queue law).
using Kv.Base;
using Kv.Engine;

namespace Kv.Store.Flow;

/// <summary>A write, and when it began to wait.</summary>
internal readonly record struct WaitingWrite(PendingWrite Write, Instant Since);

internal sealed class ThrottledWrites(long bytesPerSecondMax, Instant createdAt)
{
    private const int SmallBytesMax = 4 * 1024;

    private readonly Dictionary<(Writer Writer, bool IsSmall), Flow> _flows = [];

    /// <summary>By the bytes that a flow will have been served with its next write, and then by arrival.</summary>
    private readonly PriorityQueue<Flow, (long Served, long Arrival)> _turns = new();

    private readonly TokenBucket _queued = new(createdAt);

    /// <summary>Lets small writes pass the queue, which a large write may block for a while.</summary>
    private readonly TokenBucket _small = new(createdAt);

    private long _served;
    private long _arrivalCount;

    /// <summary>The backlog that sets the rate. Without pressure every write passes.</summary>
    public EngineBacklog Backlog { get; set; } = EngineBacklog.None;

    public bool IsEmpty => _flows.Count == 0;

    /// <summary>False = the write need not wait.</summary>
    public bool TryHold(PendingWrite write, Instant now)
    {
        Fill(now);
        (Writer Writer, bool IsSmall) key = (write.Writer, write.Cost <= SmallBytesMax);
        if (!_flows.TryGetValue(key, out Flow? flow))
        {
            TokenBucket bucket = key.IsSmall && _small.HasTokens ? _small : _queued;
            if (bucket.HasTokens && (bucket == _small || IsEmpty))
            {
                bucket.Take(write.Cost);
                return false;
            }

            flow = new Flow(key);
            _flows.Add(key, flow);
            _turns.Enqueue(flow, (_served + write.Cost, ++_arrivalCount));
        }

        flow.Writes.Enqueue(new WaitingWrite(write, now));
        return true;
    }

    /// <summary>Moves the writes whose turn has come into <paramref name="released"/>.</summary>
    public void Release(Instant now, List<WaitingWrite> released)
    {
        Fill(now);
        while ((_queued.HasTokens || Backlog.Pressure == 0)
            && _turns.TryDequeue(out Flow? flow, out (long Served, long Arrival) turn))
        {
            WaitingWrite next = flow.Writes.Dequeue();
            released.Add(next);
            _queued.Take(next.Write.Cost);
            _served = turn.Served;
            long nextCost = flow.Writes.TryPeek(out WaitingWrite following) ? following.Write.Cost : 0;
            Requeue(flow, (turn.Served + nextCost, turn.Arrival));
        }
    }

    /// <summary>Removes each flow's oldest writes for as long as they match.</summary>
    public void RemoveOldest(Predicate<WaitingWrite> matches, List<WaitingWrite> removed)
    {
        (Flow Flow, (long Served, long Arrival) Turn)[] all = [.. _turns.UnorderedItems];
        _turns.Clear();
        foreach ((Flow flow, (long Served, long Arrival) turn) in all)
        {
            while (flow.Writes.TryPeek(out WaitingWrite oldest) && matches(oldest))
            {
                removed.Add(flow.Writes.Dequeue());
            }

            Requeue(flow, turn);
        }

        Invariant.Require(_turns.Count == _flows.Count);
    }

    private void Requeue(Flow flow, (long Served, long Arrival) turn)
    {
        if (flow.Writes.Count > 0)
        {
            _turns.Enqueue(flow, turn);
        }
        else
        {
            _flows.Remove(flow.Key);
        }
    }

    private void Fill(Instant now)
    {
        double rate = WriteRate.BytesPerSecond(bytesPerSecondMax, Backlog.Pressure);
        _queued.Fill(now, rate);
        _small.Fill(now, rate / 2);
    }

    private sealed class Flow((Writer Writer, bool IsSmall) key)
    {
        public (Writer Writer, bool IsSmall) Key => key;

        public Queue<WaitingWrite> Writes { get; } = new();
    }
}
