namespace Kv.Simulation.Workload;

/// <summary>The world's clock with timers that are events, for client code that awaits.</summary>
internal sealed class SimTimers(SimClock clock, EventQueue events) : TimeProvider
{
    public override long TimestampFrequency => clock.TimestampFrequency;

    public override long GetTimestamp() => clock.GetTimestamp();

    public override DateTimeOffset GetUtcNow() => clock.GetUtcNow();

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new EventTimer(events, () => callback(state));
        timer.Change(dueTime, period);
        return timer;
    }

    private sealed class EventTimer(EventQueue events, Action fire) : ITimer
    {
        private int _version;

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            events.RequireOwnThread();
            int version = ++_version;
            if (dueTime != Timeout.InfiniteTimeSpan)
            {
                events.After(dueTime.Ticks * TimeSpan.NanosecondsPerTick, "timer", () =>
                {
                    if (version == _version)
                    {
                        fire();
                    }
                });
            }

            return true;
        }

        public void Dispose() => _version++;

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }
    }
}
