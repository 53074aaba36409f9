// Owns the wait of a store that was asked to stop while a region needs it for its quorum. It serves meanwhile.
using Kv.Base;
using Kv.Client;
using Kv.Client.Health;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Hosting;

internal sealed class QuorumWait(
    int waitMsMax, Readiness readiness, Func<Task<ClusterSurvey>> survey, TimeProvider clock, ILogger log)
{
    /// <summary>With fewer stores, no wait would help.</summary>
    private const int StoresMin = 3;

    private const int RetryMsMin = 500;
    private const int RetryMsMax = 1_500;

    /// <summary>Called before each check, so that those who time the stop do not count the wait.</summary>
    public Action? OnProgress { get; init; }

    /// <summary>Ends the wait, because the restarted application needs the data directory for its new store.</summary>
    public Func<bool> HasSupervisorDied { get; init; } = static () => false;

    public async Task WaitAsync(ulong store)
    {
        long began = clock.GetTimestamp();
        var random = new DeterministicRandom(store);
        bool hasLogged = false;
        while (waitMsMax > 0 && await TryAnnounceStopAsync(store) is { } why)
        {
            if (clock.GetElapsedTime(began).TotalMilliseconds >= waitMsMax)
            {
                log.LogWarning("stop.quorumWaitMs has passed, so the store stops although {Why}", why);
                return;
            }

            if (HasSupervisorDied())
            {
                log.LogWarning("the application has died, so its store stops although {Why}", why);
                return;
            }

            if (!hasLogged)
            {
                hasLogged = true;
                log.LogWarning("the stop waits for up to {Seconds} s: {Why}", waitMsMax / 1_000, why);
            }

            // Stores that have blocked each other retry at different times.
            await Task.Delay(TimeSpan.FromMilliseconds(random.Next(RetryMsMin, RetryMsMax)), clock);
        }
    }

    /// <summary>
    /// Null = the store may stop. It announces the stop before its last check, so of two stores that check at the same
    /// time, at least one sees the other's announcement.
    /// </summary>
    private async Task<string?> TryAnnounceStopAsync(ulong store)
    {
        string? why = await WhyNotStopAsync(store);
        if (why is null)
        {
            readiness.SetAboutToStop(true);
            why = await WhyNotStopAsync(store);
            readiness.SetAboutToStop(why is null);
        }

        return why;
    }

    private async Task<string?> WhyNotStopAsync(ulong store)
    {
        OnProgress?.Invoke();
        try
        {
            ClusterSurvey cluster = await survey();
            if (cluster.AnswerOf(store) is null)
            {
                return $"the store cannot ask itself: {string.Join("; ", cluster.Failures.Values)}";
            }

            bool servesAnyRegion = cluster.Regions.Any(
                region => cluster.HasQuorum(region, peer => cluster.Runs(peer.Store.Value)));
            return servesAnyRegion && cluster.Stores.Count >= StoresMin
                ? new ClusterHealth(cluster).WhyNotStop(store)
                : null;
        }
        catch (KvAccessDeniedException denial)
        {
            return denial.Message;
        }
    }
}
