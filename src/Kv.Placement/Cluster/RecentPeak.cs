using Kv.Base;

namespace Kv.Placement.Cluster;

/// <summary>The greatest value of the current period and the one before it.</summary>
internal sealed class RecentPeak
{
    private long _current = long.MinValue;
    private long _before = long.MinValue;
    private Instant _periodEnd;

    /// <summary>MinValue = nothing was noted yet.</summary>
    public long Value => Math.Max(_current, _before);

    public void Note(long value, Instant now, long periodMs)
    {
        if (now >= _periodEnd)
        {
            (_before, _current, _periodEnd) = (_current, long.MinValue, now.PlusMs(periodMs));
        }

        _current = Math.Max(_current, value);
    }
}
