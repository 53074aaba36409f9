using Kv.Protocol.V1;

namespace Kv.Server.Client;

/// <summary>A placement driver that has just taken over knows no region, until the first store reports to it.</summary>
internal sealed class FirstReportWait(TimeProvider clock)
{
    /// <summary>After this time the caller gets the status anyway, which says that it is incomplete.</summary>
    private const int WaitMsMax = 1_000;

    private const int RetryMs = 20;

    public async Task<ClusterStatusResponse> ReadStatusAsync(
        Func<Task<ClusterStatusResponse>> read, CancellationToken cancellationToken)
    {
        long began = clock.GetTimestamp();
        ClusterStatusResponse status = await read();
        while (status is { RegionCount: 0, Complete: false }
            && clock.GetElapsedTime(began).TotalMilliseconds < WaitMsMax)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(RetryMs), clock, cancellationToken);
            status = await read();
        }

        return status;
    }
}
