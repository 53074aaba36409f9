namespace Kv.Client.Queues;

/// <summary>Does the jobs of a queue in a .NET host, which resolves it in a new scope for each job.</summary>
public interface IKvJobHandler
{
    /// <summary>Does one job. Returning completes the job, and throwing fails the attempt.</summary>
    /// <param name="job">The job.</param>
    /// <param name="cancellationToken">Canceled when the claim is lost, or the time for a shutdown has passed.</param>
    /// <returns>The work.</returns>
    Task HandleAsync(KvJob job, CancellationToken cancellationToken);
}
