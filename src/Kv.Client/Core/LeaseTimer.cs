namespace Kv.Client.Core;

/// <summary>Sets the timer that reports the end of a lock or a claim to its holder.</summary>
internal static class LeaseTimer
{
    /// <summary>A timer may be late by this share of the TTL. Holders leave five times as much unused.</summary>
    private const double LateShareMax = 0.01;

    /// <summary>A test's clock may advance at every reading.</summary>
    private const int AttemptsMax = 4;

    /// <summary>
    /// A timer counts from when it is set, so a pause after the clock was read makes it late. A second reading finds
    /// such a pause, and the timer is then set again.
    /// </summary>
    public static void Set(Action<TimeSpan> setTimer, Func<TimeSpan> timeLeft, TimeSpan timeToLive)
    {
        for (int attempt = 0; attempt < AttemptsMax; attempt++)
        {
            TimeSpan left = timeLeft();
            setTimer(left > TimeSpan.Zero ? left : TimeSpan.Zero);
            if (left - timeLeft() <= timeToLive * LateShareMax)
            {
                return;
            }
        }
    }
}
