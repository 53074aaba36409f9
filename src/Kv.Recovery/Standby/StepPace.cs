namespace Kv.Recovery.Standby;

/// <summary>
/// Spaces the steps so that their views pause the primary's writers for no more than their share of the time.
/// </summary>
internal sealed class StepPace(StepOptions options)
{
    /// <summary>One slow opening lengthens several intervals a little, and not one by much.</summary>
    private const int AveragedSteps = 8;

    private readonly Lock _lock = new();
    private readonly Queue<TimeSpan> _pauses = new();
    private TimeSpan _current;
    private long? _begunAt;

    /// <summary>The mean pause of the last steps, failed attempts included.</summary>
    public TimeSpan Pause
    {
        get
        {
            lock (_lock)
            {
                return _pauses.Aggregate(_current, static (sum, one) => sum + one) / (_pauses.Count + 1);
            }
        }
    }

    public TimeSpan Interval =>
        TimeSpan.FromTicks(Math.Max(options.Interval.Ticks, (Pause / options.PauseShare).Ticks));

    public TimeSpan TimeLeft => _begunAt is { } begun ? Interval - options.Clock.GetElapsedTime(begun) : TimeSpan.Zero;

    public void BeginStep()
    {
        lock (_lock)
        {
            if (_begunAt is not null)
            {
                _pauses.Enqueue(_current);
            }

            if (_pauses.Count == AveragedSteps)
            {
                _pauses.Dequeue();
            }

            _current = TimeSpan.Zero;
            _begunAt = options.Clock.GetTimestamp();
        }
    }

    /// <summary>Safe from any thread.</summary>
    public void AddPause(TimeSpan pause)
    {
        lock (_lock)
        {
            _current += pause;
        }
    }
}
