namespace Kv.Simulation.Operators;

/// <summary>The world's time, with timers that fire once, and end with their process.</summary>
internal sealed class ProcessClock(OperatorWorld world, SimServer server) : TimeProvider
{
    public override long TimestampFrequency => world.Clock.TimestampFrequency;

    public override long GetTimestamp() => world.Clock.GetTimestamp();

    public override DateTimeOffset GetUtcNow() => world.Clock.GetUtcNow();

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new Once();
        world.Events.After((long)dueTime.TotalNanoseconds, "timer", () =>
        {
            if (!timer.IsDisposed && !server.HasEnded)
            {
                callback(state);
            }
        });
        return timer;
    }

    private sealed class Once : ITimer
    {
        public bool IsDisposed { get; private set; }

        public bool Change(TimeSpan dueTime, TimeSpan period) => throw new NotSupportedException();

        public void Dispose() => IsDisposed = true;

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }
    }
}
