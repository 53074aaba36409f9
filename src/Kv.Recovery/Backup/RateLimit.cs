namespace Kv.Recovery.Backup;

/// <summary>Has its users wait so that all together do not exceed a rate. Safe for use by several threads.</summary>
/// <param name="bytesPerSecond">0 = no limit.</param>
/// <param name="clock">Counts the time, and wakes who waits.</param>
internal sealed class RateLimit(long bytesPerSecond, TimeProvider clock)
{
    /// <summary>Time not used may be made up for: work comes in bursts.</summary>
    private static readonly TimeSpan CatchUpMax = TimeSpan.FromMilliseconds(500);

    private readonly Lock _lock = new();
    private readonly long _start = clock.GetTimestamp();

    // When all that was taken so far is paid for, since the start.
    private TimeSpan _paid;

    /// <summary>Ends when these bytes may be used.</summary>
    public Task TakeAsync(long bytes, CancellationToken cancellationToken)
    {
        if (bytesPerSecond == 0)
        {
            return Task.CompletedTask;
        }

        TimeSpan wait;
        lock (_lock)
        {
            TimeSpan now = clock.GetElapsedTime(_start);
            TimeSpan from = _paid > now - CatchUpMax ? _paid : now - CatchUpMax;
            wait = from - now;
            _paid = from + TimeSpan.FromSeconds((double)bytes / bytesPerSecond);
        }

        return wait > TimeSpan.Zero ? Task.Delay(wait, clock, cancellationToken) : Task.CompletedTask;
    }
}
