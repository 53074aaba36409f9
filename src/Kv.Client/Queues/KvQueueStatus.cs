namespace Kv.Client.Queues;

/// <summary>The jobs of a queue, by their state.</summary>
public sealed class KvQueueStatus
{
    /// <summary>Gets the number of jobs that are running, or waiting for a worker.</summary>
    public long Ready { get; private set; }

    /// <summary>Gets the number of jobs that wait for their delay or their next attempt.</summary>
    public long Delayed { get; private set; }

    /// <summary>Gets the number of dead letters.</summary>
    public long Dead { get; internal set; }

    /// <summary>Gets the id of the job that has been ready the longest; null = none is ready.</summary>
    public string? OldestId { get; private set; }

    /// <summary>Gets how long the oldest job has been ready.</summary>
    public TimeSpan OldestAge { get; private set; }

    internal void Count(string id, long dueMs, long nowMs)
    {
        if (dueMs > nowMs)
        {
            Delayed++;
            return;
        }

        Ready++;
        TimeSpan age = QueueKeys.AgeOf(id, dueMs, nowMs);
        if (OldestId is null || age > OldestAge)
        {
            OldestId = id;
            OldestAge = age;
        }
    }
}
