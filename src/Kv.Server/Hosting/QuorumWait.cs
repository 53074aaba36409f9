// Owns the wait of a store that was asked to stop while a region needs it for its quorum. It serves meanwhile.
using Kv.Client;
using Kv.Client.Health;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Hosting;

internal sealed class QuorumWait(int waitMsMax, Func<Task<ClusterSurvey>> survey, TimeProvider clock, ILogger log)
{
    /// <summary>With fewer stores, no wait would help.</summary>
    private const int StoresMin = 3;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    public async Task WaitAsync(ulong store)
    {
        long began = clock.GetTimestamp();
        bool hasLogged = false;
        while (waitMsMax > 0 && await WhyNotStopAsync(store) is { } why)
        {
            if (clock.GetElapsedTime(began).TotalMilliseconds >= waitMsMax)
            {
                log.LogWarning("stop.quorumWaitMs has passed, so the store stops although {Why}", why);
                return;
            }

            if (!hasLogged)
            {
                hasLogged = true;
                log.LogWarning("the stop waits for up to {Seconds} s: {Why}", waitMsMax / 1_000, why);
            }

            await Task.Delay(Interval, clock);
        }
    }

    private async Task<string?> WhyNotStopAsync(ulong store)
    {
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
