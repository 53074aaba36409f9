using System.Diagnostics;
using Kv.Client;

namespace Kv.Bench.Large;

/// <param name="PerSecond">Calls that ended, per second.</param>
/// <param name="P99Ms">The 99th percentile of their durations.</param>
/// <param name="SlowestMs">The duration of the slowest call.</param>
/// <param name="StallMs">The longest time in which no call succeeded.</param>
/// <param name="FailedCount">Calls that failed.</param>
internal sealed record CallFigures(double PerSecond, double P99Ms, double SlowestMs, double StallMs, int FailedCount);

/// <summary>Times the calls of many callers, from its creation on. Thread-safe.</summary>
internal sealed class CallTimes
{
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly List<double> _durationsMs = [];
    private double _succeededAtMs;
    private double _stallMs;
    private int _failedCount;

    /// <summary>Returns whether the call succeeded. The cause of a failure goes to the error output.</summary>
    public async Task<bool> TimeAsync(Func<Task> call)
    {
        double beganMs = _clock.Elapsed.TotalMilliseconds;
        try
        {
            await call();
            Add(beganMs, succeeded: true);
            return true;
        }
        catch (KvException failure)
        {
            Add(beganMs, succeeded: false);
            await Console.Error.WriteLineAsync(failure.Message);
            return false;
        }
    }

    public CallFigures Figures()
    {
        lock (_durationsMs)
        {
            double[] sorted = [.. _durationsMs.Order().DefaultIfEmpty()];
            return new CallFigures(
                _durationsMs.Count / _clock.Elapsed.TotalSeconds, sorted[(int)(sorted.Length * 0.99)], sorted[^1],
                _stallMs, _failedCount);
        }
    }

    private void Add(double beganMs, bool succeeded)
    {
        lock (_durationsMs)
        {
            double nowMs = _clock.Elapsed.TotalMilliseconds;
            _durationsMs.Add(nowMs - beganMs);
            if (!succeeded)
            {
                _failedCount++;
                return;
            }

            _stallMs = Math.Max(_stallMs, nowMs - _succeededAtMs);
            _succeededAtMs = nowMs;
        }
    }
}
