// Owns the measurement of how long the thread pool has kept work waiting. The client runs on the pool, so that time
// says nothing about the cluster. It probes the pool only while a call is watched. Thread-safe.
namespace Kv.Client.Core;

/// <param name="clock">Real time, also where a test has given the client another clock.</param>
internal sealed class PoolWatch(TimeProvider clock)
{
    /// <summary>The time between two probes, and the lateness that a probe may have.</summary>
    private const int PeriodMs = 100;

    private readonly Lock _lock = new();
    private int _callCount;
    private long _stalledMs;

    // Null = no probe runs.
    private long? _probeDueMs;

    private long NowMs => (long)clock.GetElapsedTime(startingTimestamp: 0).TotalMilliseconds;

    private long StalledMs
    {
        get
        {
            lock (_lock)
            {
                long lateMs = (NowMs - _probeDueMs) ?? 0;
                return _stalledMs + (lateMs > PeriodMs ? lateMs : 0);
            }
        }
    }

    public WatchedCall Watch()
    {
        lock (_lock)
        {
            _callCount++;
            if (_probeDueMs is null)
            {
                _probeDueMs = NowMs + PeriodMs;
                _ = ProbeAsync();
            }

            return new WatchedCall(this);
        }
    }

    private async Task ProbeAsync()
    {
        while (true)
        {
            // Timers have priority in the pool, so the probe then joins the ordinary queue.
            await Task.Delay(TimeSpan.FromMilliseconds(PeriodMs), clock)
                .ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            await Task.Yield();
            lock (_lock)
            {
                _stalledMs = StalledMs;
                _probeDueMs = _callCount > 0 ? NowMs + PeriodMs : null;
                if (_probeDueMs is null)
                {
                    return;
                }
            }
        }
    }

    internal sealed class WatchedCall(PoolWatch pool) : IDisposable
    {
        private long _seenMs = pool.StalledMs;

        /// <summary>The real time for which the pool has stalled since this was last asked.</summary>
        public TimeSpan TakeStall()
        {
            long before = _seenMs;
            _seenMs = pool.StalledMs;
            return TimeSpan.FromMilliseconds(_seenMs - before);
        }

        public void Dispose()
        {
            lock (pool._lock)
            {
                pool._callCount--;
            }
        }
    }
}
