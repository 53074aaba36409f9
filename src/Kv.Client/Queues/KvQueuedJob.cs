namespace Kv.Client.Queues;

/// <summary>A job that is waiting or running.</summary>
/// <param name="Id">The job's id.</param>
/// <param name="IsRunning">Whether a worker has claimed the job. That worker may have died since.</param>
/// <param name="Due">The time from which the job may run.</param>
/// <param name="Attempts">The attempts that have begun.</param>
/// <param name="Error">The first 2,000 characters of the last failure; null = none.</param>
/// <param name="Payload">The job's data; the whole value if it is not in the format of a job.</param>
public sealed record KvQueuedJob(
    string Id, bool IsRunning, DateTimeOffset Due, int Attempts, string? Error, KvBytes Payload);
