// Owns which region, if any, keeps a read loop busy with slow reads. The loop writes it, and any thread reads it: a
// value that is out of date only sends a read to another loop.
using Kv.Base;

namespace Kv.Store.Reads;

internal sealed class SlowRead
{
    /// <summary>One such read may only have lost the CPU, so a region needs two in a row.</summary>
    private const int SlowMs = 2;

    /// <summary>One such read is enough, also while it runs.</summary>
    private const int LongMs = 10;

    private volatile RegionHandle? _running;
    private volatile RegionHandle? _lastSlow;
    private RegionHandle? _suspect;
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
            if (tookMs >= LongMs || _suspect == _running)
            {
                // The region's next read is likely to be slow too, so it keeps the loop meanwhile.
                _keptUntil = now.PlusMs(LongMs);
                _lastSlow = _running;
            }

            _suspect = _running;
        }
        else if (_suspect == _running)
        {
            _suspect = null;
        }

        _running = null;
    }

    /// <summary>Whether a read of this region would wait for slow reads of another one.</summary>
    public bool Delays(RegionHandle region, Instant now)
    {
        if (_running is { } running && now.MsSince(_startedAt) >= LongMs)
        {
            return running != region;
        }

        return _lastSlow != region && now < _keptUntil;
    }
}
