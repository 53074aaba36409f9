// Owns which region, if any, keeps a read loop busy with slow reads. The loop writes it, and any thread reads it: a
// value that is out of date only sends a read to another loop.
using Kv.Base;

namespace Kv.Store.Reads;

internal sealed class SlowRead
{
    private const int SlowMs = 2;

    private volatile RegionHandle? _running;
    private volatile RegionHandle? _lastSlow;
    private Instant _startedAt;
    private Instant _keptUntil;

    public void Begin(RegionHandle region, Instant now)
    {
        _startedAt = now;
        _running = region;
    }

    public void End(Instant now)
    {
        long tookMs = now.MsSince(_startedAt);
        if (tookMs >= SlowMs)
        {
            // The region's next read is likely to be slow too, so it keeps the loop for as long again.
            _keptUntil = now.PlusMs(tookMs);
            _lastSlow = _running;
        }

        _running = null;
    }

    /// <summary>Whether a read of this region would wait for slow reads of another one.</summary>
    public bool Delays(RegionHandle region, Instant now)
    {
        if (_running is { } running && now.MsSince(_startedAt) >= SlowMs)
        {
            return running != region;
        }

        return _lastSlow != region && now < _keptUntil;
    }
}
