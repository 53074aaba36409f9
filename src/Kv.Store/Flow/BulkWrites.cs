// Owns which writes wait so that other callers do not queue behind them (Share law). While several callers write, one
// that sends large writes gets a window in each region. A caller that is alone has none. A part of the raft loop.
//
// Invariants: the writes of one caller to one region keep their order, unless they are urgent. None is rejected here,
// and none waits behind a window that has stood still for WaitMsMax. Their credits bound them (Queue law).
using Kv.Base;

namespace Kv.Store.Flow;

internal sealed class BulkWrites
{
    private const int BulkCostMin = 16 * 1024;

    /// <summary>The store counts as shared for so long after the writing caller has changed.</summary>
    private const int SharedMs = 2_000;

    /// <summary>Apply does not wake the raft loop when it responds.</summary>
    private const int LookMs = 1;

    private readonly Dictionary<(Writer Writer, RegionId Region), BulkWindow> _windows = [];
    private Writer? _lastWriter;
    private Instant _lastWriteAt;
    private Instant _sharedUntil;

    /// <summary>When <see cref="Exchange"/> has to be called next.</summary>
    public Instant Due { get; private set; } = Instant.Never;

    /// <summary>Replaces the writes that have arrived with those that may be proposed, and returns the list.</summary>
    public List<PendingWrite> Exchange(List<PendingWrite> writes, Instant now)
    {
        int kept = 0;
        for (int i = 0; i < writes.Count; i++)
        {
            if (writes[i].IsUrgent || !TryHold(writes[i], now))
            {
                writes[kept++] = writes[i];
            }
        }

        writes.RemoveRange(kept, writes.Count - kept);
        Due = Instant.Never;
        foreach (((Writer, RegionId) key, BulkWindow window) in _windows)
        {
            window.Release(now, writes);
            if (now >= _sharedUntil || now.MsSince(window.MovedAt) >= FlowControl.WaitMsMax)
            {
                window.ReleaseAll(writes);
                _windows.Remove(key);
            }
            else if (!window.IsEmpty)
            {
                Due = now.PlusMs(LookMs);
            }
        }

        return writes;
    }

    private bool TryHold(PendingWrite write, Instant now)
    {
        if (_lastWriter is { } last && last != write.Writer)
        {
            _sharedUntil = _lastWriteAt.PlusMs(SharedMs);
        }

        (_lastWriter, _lastWriteAt) = (write.Writer, now);
        bool isBulk = now < _sharedUntil && (write.Cost >= BulkCostMin || Buggify.At("store.write.bulk"));
        if (!isBulk && _windows.Count == 0)
        {
            return false;
        }

        (Writer, RegionId) key = (write.Writer, write.Region.Id);
        BulkWindow? window = _windows.GetValueOrDefault(key);
        if (!isBulk && window is not { IsEmpty: false })
        {
            return false;
        }

        _windows[key] = window ??= new BulkWindow();
        window.Add(write);
        return true;
    }
}
