// Owns the time by which the holder of a lock, a claim or a registration counts: it runs while the machine sleeps, as
// the stores' does. The system's timers stand still then, so one more timer looks for a sleep and sets the others
// again.
// Thread-safe.
using Kv.Base;
using Kv.Os;

namespace Kv.Client.Core;

/// <param name="running">Counts the machine's sleep.</param>
/// <param name="awake">Makes the timers. Neither they nor its timestamps need count sleep.</param>
internal sealed class HolderClock(TimeProvider running, TimeProvider awake) : TimeProvider
{
    /// <summary>After a sleep, a timer is late by at most so much.</summary>
    public static readonly TimeSpan LookInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>The resolution of timers.</summary>
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(1);

    private static readonly HolderClock OfMachine = new(BootTimeProvider.Instance, System);

    private readonly Lock _lock = new();
    private readonly HashSet<Alarm> _pending = [];
    private ITimer? _look;
    private bool _isLooking;

    // How far the running clock was ahead of the other when all alarms were last set.
    private TimeSpan _slept;

    public override long TimestampFrequency => running.TimestampFrequency;

    private TimeSpan Now => running.GetElapsedTime(0);

    /// <summary>Replaces the system's clock, and leaves that of a test as it is.</summary>
    public static TimeProvider Of(TimeProvider clock) => clock == System ? OfMachine : clock;

    public override long GetTimestamp() => running.GetTimestamp();

    /// <summary>It has no periodic timers.</summary>
    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var alarm = new Alarm(this, awake, () => callback(state));
        alarm.Change(dueTime, period);
        return alarm;
    }

    private bool Set(Alarm alarm, TimeSpan time)
    {
        lock (_lock)
        {
            alarm.Due = Now + time;
            bool isAlive = alarm.Timer.Change(time, Timeout.InfiniteTimeSpan);
            if (!isAlive || time == Timeout.InfiniteTimeSpan)
            {
                _pending.Remove(alarm);
                return isAlive;
            }

            _pending.Add(alarm);
            if (!_isLooking)
            {
                _slept = Now - awake.GetElapsedTime(0);
                Restart(alarm);
                LookLater();
            }

            return true;
        }
    }

    /// <summary>False = it has fired or was stopped meanwhile.</summary>
    private bool TryEnd(Alarm alarm)
    {
        lock (_lock)
        {
            return _pending.Remove(alarm);
        }
    }

    private void Restart(Alarm alarm) =>
        alarm.Timer.Change(alarm.Due - Now is { Ticks: > 0 } left ? left : TimeSpan.Zero, Timeout.InfiniteTimeSpan);

    private void LookLater()
    {
        if (_look is null)
        {
            // It outlives the caller, and must not keep its context.
            using AsyncFlowControl flow = ExecutionContext.SuppressFlow();
            _look = awake.CreateTimer(_ => Look(), state: null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        }

        _isLooking = true;
        _look.Change(LookInterval, Timeout.InfiniteTimeSpan);
    }

    private void Look()
    {
        lock (_lock)
        {
            TimeSpan slept = Now - awake.GetElapsedTime(0);
            if ((slept - _slept).Duration() > Tick)
            {
                _slept = slept;
                foreach (Alarm alarm in _pending)
                {
                    Restart(alarm);
                }
            }

            _isLooking = false;
            if (_pending.Count > 0)
            {
                LookLater();
            }
        }
    }

    private sealed class Alarm : ITimer
    {
        private readonly HolderClock _clock;

        public Alarm(HolderClock clock, TimeProvider awake, Action callback)
        {
            _clock = clock;
            Timer = awake.CreateTimer(_ => Fire(callback), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        }

        public ITimer Timer { get; }

        /// <summary>By the running clock.</summary>
        public TimeSpan Due { get; set; }

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            Invariant.Require(period == Timeout.InfiniteTimeSpan);
            return _clock.Set(this, dueTime);
        }

        public void Dispose()
        {
            Timer.Dispose();
            _clock.TryEnd(this);
        }

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }

        private void Fire(Action callback)
        {
            if (_clock.TryEnd(this))
            {
                callback();
            }
        }
    }
}
