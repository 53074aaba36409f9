using Kv.Base;

namespace Kv.Store.Flow;

/// <summary>A rate of bytes. A write of any size may pass while there are tokens, and leaves a debt.</summary>
internal sealed class TokenBucket(Instant createdAt)
{
    private const double BurstSeconds = 0.05;

    /// <summary>The largest write delays the next one by no more than this.</summary>
    private const double DebtSecondsMax = 2;

    private Instant _filledAt = createdAt;
    private double _bytesPerSecond;
    private double _bytes;

    public bool HasTokens => _bytes >= 0;

    public void Fill(Instant now, double bytesPerSecond)
    {
        double seconds = (now.Nanoseconds - _filledAt.Nanoseconds) / 1e9;
        _bytes = Math.Min(_bytes + (seconds * bytesPerSecond), BurstSeconds * bytesPerSecond);
        _bytesPerSecond = bytesPerSecond;
        _filledAt = now;
    }

    public void Take(long bytes) => _bytes = Math.Max(_bytes - bytes, -DebtSecondsMax * _bytesPerSecond);
}
