// Owns the writes of one caller to one region while it writes in bulk. It keeps as much in flight as passes without
// queueing, wherever the queue would be: in the log, on the network, or before apply.
using Kv.Base;

namespace Kv.Store.Flow;

internal sealed class BulkWindow
{
    /// <summary>Writes may queue for as long as they take under a light load, and so much more.</summary>
    private const double SlackMs = 1;

    private readonly Queue<PendingWrite> _waiting = new();
    private readonly Queue<(PendingWrite Write, Instant Since, long Cost, bool IsLight)> _flying = new();
    private readonly DelayWindow _window = new();
    private long _flyingCost;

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

            // Two always pass: one is replicated while the other is applied.
            bool isLight = _flying.Count < DelayWindow.LightCountMax || cost <= DelayWindow.LightBytesMax;
            if (!isLight && !_window.Allows(cost, _window.LightMs + SlackMs))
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
        _window.Note(cost, isLight, _flying.Count + 1, (now.Nanoseconds - since.Nanoseconds) / 1e6);
        _flyingCost -= write.Cost;
        MovedAt = now;
    }
}
