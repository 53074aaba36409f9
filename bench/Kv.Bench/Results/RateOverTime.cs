namespace Kv.Bench.Results;

/// <summary>Counts the operations of a run in windows of 30 s, of which the last ends with the run.</summary>
internal sealed class RateOverTime(TimeSpan duration)
{
    public const int WindowSeconds = 30;

    // The last window comes first.
    private readonly long[] _counts = new long[(int)(duration.TotalSeconds / WindowSeconds)];

    public TimeSpan Duration => duration;

    /// <summary>Counts an operation that ended so long after the start. Safe from any thread.</summary>
    public void Count(TimeSpan ended)
    {
        int window = (int)((duration - ended).TotalSeconds / WindowSeconds);
        if (ended <= duration && window < _counts.Length)
        {
            Interlocked.Increment(ref _counts[window]);
        }
    }

    /// <summary>The rate of each whole window, oldest first; null for a run shorter than one.</summary>
    public IReadOnlyList<double>? PerSecond() =>
        _counts.Length == 0 ? null : [.. _counts.Select(static count => (double)count / WindowSeconds).Reverse()];
}
