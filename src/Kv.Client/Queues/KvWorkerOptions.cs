using System.Runtime.CompilerServices;
using System.Security.Cryptography;

namespace Kv.Client.Queues;

/// <summary>Options of a queue's worker, which reads them when it starts.</summary>
public sealed class KvWorkerOptions
{
    /// <summary>Gets or sets how many jobs run at once: 1 to 1,024, by default 16.</summary>
    public int Concurrency { get; set; } = 16;

    /// <summary>Gets or sets the attempts before a job becomes a dead letter: 1 to 1,000, by default 10.</summary>
    public int AttemptsMax { get; set; } = 10;

    /// <summary>Gets or sets the delay of the first retry, by default 1 s. It doubles with each attempt.</summary>
    public TimeSpan RetryDelay { get; set; } = TimeSpan.FromSeconds(1);

    /// <summary>Gets or sets the longest delay of a retry, by default an hour.</summary>
    public TimeSpan RetryDelayMax { get; set; } = TimeSpan.FromHours(1);

    /// <summary>
    /// Gets or sets the time after which the job of a dead worker returns: 1 s to an hour, by default 30 s. A living
    /// worker renews its claims, so a job may take longer.
    /// </summary>
    public TimeSpan ClaimTimeToLive { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// Gets or sets how long a stopping worker waits before it cancels its handlers: up to a day, by default 20 s.
    /// </summary>
    public TimeSpan ShutdownTimeout { get; set; } = TimeSpan.FromSeconds(20);

    /// <summary>
    /// Gets or sets the time after which an attempt fails and its handler is canceled: 1 ms to 30 days; null = never.
    /// </summary>
    public TimeSpan? HandlerTimeout { get; set; }

    /// <summary>Up to a quarter shorter, so that jobs which failed together return apart.</summary>
    internal TimeSpan DelayAfter(int attempt)
    {
        double seconds = Math.Min(RetryDelay.TotalSeconds * Math.Pow(2, attempt - 1), RetryDelayMax.TotalSeconds);
        return TimeSpan.FromSeconds(seconds * RandomNumberGenerator.GetInt32(750, 1_001) / 1_000);
    }

    internal KvWorkerOptions CheckedCopy()
    {
        Check(Concurrency, 1, 1_024);
        Check(AttemptsMax, 1, JobRecord.AttemptsMax);
        Check(RetryDelay, TimeSpan.Zero, KvQueue.DelayMax);
        Check(RetryDelayMax, TimeSpan.Zero, KvQueue.DelayMax);
        Check(ClaimTimeToLive, TimeSpan.FromSeconds(1), TimeSpan.FromMilliseconds(JobRecord.ClaimMsMax));
        Check(ShutdownTimeout, TimeSpan.Zero, TimeSpan.FromDays(1));
        if (HandlerTimeout is { } timeout)
        {
            Check(timeout, TimeSpan.FromMilliseconds(1), TimeSpan.FromDays(30), nameof(HandlerTimeout));
        }

        return (KvWorkerOptions)MemberwiseClone();
    }

    private static void Check<T>(T value, T min, T max, [CallerArgumentExpression(nameof(value))] string name = "")
        where T : IComparable<T>
    {
        if (value.CompareTo(min) < 0 || value.CompareTo(max) > 0)
        {
            throw new KvInvalidRequestException(name, $"{name}: {value}, must be from {min} to {max}");
        }
    }
}
