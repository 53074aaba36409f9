using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace Kv.Orleans.Clustering;

/// <summary>
/// Limits how long a stopping silo tries to record its exit. Orleans uses the time for a join, which is minutes, and a
/// read-only cluster would use it all up. The other silos declare a silo dead that has left without a record.
/// </summary>
internal sealed class ExitPatience(IOptions<ClusterMembershipOptions> options) : ILifecycleParticipant<ISiloLifecycle>
{
    /// <summary>For each change of the silo's status. One call of the client already outlasts a failover.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(3);

    /// <summary>The last stage is the first to stop.</summary>
    public void Participate(ISiloLifecycle observer) => observer.Subscribe(
        nameof(ExitPatience), ServiceLifecycleStage.Last, static _ => Task.CompletedTask, onStop: ShortenAsync);

    private Task ShortenAsync(CancellationToken cancellationToken)
    {
        // A time that the application has set stays.
        if (options.Value.MaxJoinAttemptTime == new ClusterMembershipOptions().MaxJoinAttemptTime)
        {
            options.Value.MaxJoinAttemptTime = Patience;
        }

        return Task.CompletedTask;
    }
}
