// Owns how long an idle worker waits before it claims a job. All idle workers see a new job at once, so each waits for
// a random part of its window, and its watch shows it the first claim. A worker that has no rival has no window.
// Thread-safe.
using System.Security.Cryptography;

namespace Kv.Client.Queues;

internal sealed class ClaimDelay
{
    private const double WindowMsMax = 500;
    private const double Growth = 4;
    private const double ClaimsPerWindowMin = 8;
    private const double DecayPerJob = 0.98;

    private readonly Lock _lock = new();
    private double _windowMs;

    public TimeSpan Next()
    {
        lock (_lock)
        {
            _windowMs *= DecayPerJob;
            return TimeSpan.FromMilliseconds(RandomNumberGenerator.GetInt32((int)_windowMs + 1));
        }
    }

    /// <summary>The watch cannot show a rival's claim sooner than a claim takes.</summary>
    public void OnMissed(TimeSpan claimTime)
    {
        lock (_lock)
        {
            double widerMs = Math.Max(Growth * _windowMs, ClaimsPerWindowMin * claimTime.TotalMilliseconds);
            _windowMs = Math.Min(widerMs, WindowMsMax);
        }
    }

    /// <summary>A job that is still free late in the window shows that there are few rivals.</summary>
    public void OnStillFree(TimeSpan delay)
    {
        lock (_lock)
        {
            if (delay.TotalMilliseconds > _windowMs / 2)
            {
                _windowMs /= 2;
            }
        }
    }
}
