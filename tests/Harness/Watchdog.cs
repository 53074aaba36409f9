// Owns the verdict that a test hangs. A test may take any time while it makes progress, which is reaching a step for
// the first time. A repeated step is no progress, so a loop that polls or injects faults does not hide a hang.
using System.Collections.Concurrent;

namespace Kv.Harness;

internal sealed class Watchdog
{
    private const int QuickSeconds = 180;
    private const int SlowSeconds = 600;

    private readonly ConcurrentDictionary<string, bool> _steps = new(StringComparer.Ordinal);
    private volatile string _lastStep = "its start";
    private int _idleSeconds;

    public static Watchdog Current => TestScope.Current.Watchdog;

    /// <summary>How long one step may take.</summary>
    public int LimitSeconds { get; set; } = LimitOf(isSlow: false);

    public static int LimitOf(bool isSlow) =>
        TestVariables.Number("KV_TEST_LIMIT_SECONDS", isSlow ? SlowSeconds : QuickSeconds);

    /// <summary>Makes each item, such as a seed, a step of the running test.</summary>
    public static IEnumerable<T> Steps<T>(IEnumerable<T> items)
    {
        Watchdog watchdog = Current;
        foreach (T item in items)
        {
            watchdog.Reach($"{item}");
            yield return item;
        }
    }

    /// <summary>For a command or a line of output, whose counters and times would make each repetition new.</summary>
    public void ReachText(string text) => Reach(string.Concat(text.Where(static c => !char.IsAsciiDigit(c))), text);

    /// <summary>For a loop whose other steps repeat. Counts beyond what the test wants are no progress.</summary>
    public void ReachCount(string what, long count, long wanted) =>
        Reach($"{Math.Min(count, wanted)} of {wanted} {what}");

    public void Reach(string step) => Reach(step, step);

    /// <summary>Returns null when the work has ended, or the error when it hangs.</summary>
    public async Task<TimeoutException?> FindHangAsync(Task work, Func<Task>? passSecond = null)
    {
        // Seconds are counted one by one, so a suspended machine adds only one.
        passSecond ??= static () => Task.Delay(TimeSpan.FromSeconds(1));
        while (await Task.WhenAny(work, passSecond()) != work)
        {
            if (Interlocked.Increment(ref _idleSeconds) > LimitSeconds)
            {
                return new TimeoutException($"the test has made no progress for {LimitSeconds} s since: {_lastStep}");
            }
        }

        await work;
        return null;
    }

    private void Reach(string key, string step)
    {
        if (_steps.TryAdd(key, true))
        {
            _lastStep = step;
            Volatile.Write(ref _idleSeconds, 0);
        }
    }
}
