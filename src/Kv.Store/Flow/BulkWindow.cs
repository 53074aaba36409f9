// Owns the writes of one caller to one region while it writes in bulk. It keeps as much in flight as passes without
// queueing, wherever the queue would be: in the log, on the network, or before apply.
using Kv.Base;

namespace Kv.Store.Flow;

internal sealed class BulkWindow
{
    /// <summary>So many always pass: one is replicated while the other is applied.</summary>
    private const int LightCountMax = 2;
    private const long LightCostMax = 256 * 1024;

    /// <summary>The limit stays while writes take twice as long as under a light load, and so much more.</summary>
    private const long SlackNanoseconds = 1_000_000;

    private readonly Queue<PendingWrite> _waiting = new();
    private readonly Queue<(PendingWrite Write, Instant Since, long Cost, bool IsLight)> _flying = new();
    private long _flyingCost;
    private long _costMax;
    private long _lightNanoseconds;

    public bool IsEmpty => _waiting.Count == 0 && _flying.Count == 0;

    /// <summary>When a write last began or ended.</summary>
    public Instant MovedAt { get; private set; }

    public void Add(PendingWrite write) => _waiting.Enqueue(write);

    /// <summary>Adds the writes that may be proposed to the list, in their order.</summary>
    public void Release(Instant now, List<PendingWrite> released)
    {
        while (_flying.Count > 0 && _flying.Peek().Write.IsAnswered)
        {
            Land(now);
        }

        while (_waiting.TryPeek(out PendingWrite? next))
        {
            long cost = _flyingCost + next.Cost;
            bool isLight = _flying.Count < LightCountMax || cost <= LightCostMax;
            if (!isLight && cost > _costMax)
            {
                return;
            }

            released.Add(_waiting.Dequeue());
            _flying.Enqueue((next, now, cost, isLight));
            _flyingCost = cost;
            MovedAt = now;
        }
    }

    /// <summary>The window is not used afterwards.</summary>
    public void ReleaseAll(List<PendingWrite> released) => released.AddRange(_waiting);

    private void Land(Instant now)
    {
        (PendingWrite write, Instant since, long cost, bool isLight) = _flying.Dequeue();
        long nanoseconds = Math.Max(1, now.Nanoseconds - since.Nanoseconds);
        _lightNanoseconds = isLight ? nanoseconds : Math.Min(_lightNanoseconds, nanoseconds);
        double growth = Math.Min(2, ((2.0 * _lightNanoseconds) + SlackNanoseconds) / nanoseconds);

        // A quick write under a small load says nothing against a greater limit.
        _costMax = Math.Max((long)(cost * growth), growth >= 1 ? _costMax : 0);
        _flyingCost -= write.Cost;
        MovedAt = now;
    }
}
