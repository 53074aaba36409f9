namespace Kv.Client.Queues;

/// <summary>A job that has failed permanently.</summary>
/// <param name="Id">The job's id.</param>
/// <param name="Attempts">How often the job was attempted.</param>
/// <param name="Error">The first 2,000 characters of the last attempt's error.</param>
/// <param name="Payload">The job's data; the whole value if it is not in the format of a job.</param>
public sealed record KvDeadLetter(string Id, int Attempts, string Error, KvBytes Payload);
