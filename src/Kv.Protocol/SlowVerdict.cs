// Owns the verdict on one kind of delay, which is judged once per second. Invariant: a verdict that soon returns lasts
// twice as long, so that leaders do not move back and forth.
using Kv.Protocol.V1;

namespace Kv.Protocol;

public sealed class SlowVerdict(SlownessCause cause, bool isSevere = false)
{
    private const long SevereMicrosecondsMin = 300_000;
    private const int SlowSeconds = 5;
    private const int RecoverySecondsMin = StoreTimes.RecoveryMs / 1_000;
    private const int RecoverySecondsMax = 64 * RecoverySecondsMin;

    private int _slowSeconds;
    private int _wellSeconds;

    /// <summary>Since the last verdict ended, up to the time after which that one no longer counts.</summary>
    private int _freeSeconds = RecoverySecondsMax;

    private int _recoverySeconds;

    /// <summary>Null = the store is not slow.</summary>
    public Slowness? Current { get; private set; }

    /// <summary>Both times are in microseconds; a usual time of 0 = there is nothing to compare with.</summary>
    public void Judge(long own, long usual)
    {
        // A slow store has to fall below half the threshold.
        long judged = Current is null ? own : 2 * own;
        bool isSlow = usual > 0 && SlownessRule.IsSlow(judged, usual) && (!isSevere || judged >= SevereMicrosecondsMin);
        _slowSeconds = isSlow ? _slowSeconds + 1 : 0;
        _wellSeconds = isSlow ? 0 : _wellSeconds + 1;
        if (Current is null && _slowSeconds < SlowSeconds)
        {
            _freeSeconds = Math.Min(_freeSeconds + 1, RecoverySecondsMax);
            return;
        }

        if (Current is null)
        {
            bool isRelapse = _freeSeconds < RecoverySecondsMax;
            _recoverySeconds = isRelapse ? Math.Min(2 * _recoverySeconds, RecoverySecondsMax) : RecoverySecondsMin;
            _freeSeconds = 0;
        }

        if (isSlow)
        {
            Current = new Slowness { Cause = cause, DelayMs = ToMs(own), UsualMs = ToMs(usual), IsSevere = isSevere };
        }
        else if (_wellSeconds >= _recoverySeconds)
        {
            Current = null;
        }
    }

    private static uint ToMs(long microseconds) => (uint)Math.Clamp(microseconds / 1_000, 1, uint.MaxValue);
}
