using Kv.Client;

namespace Kv.MultiRaft;

internal static class Retries
{
    /// <summary>Runs background work again after each error of the cluster, which must not end the instance.</summary>
    public static async Task RunAsync(Func<CancellationToken, Task> work, ILogger log, CancellationToken stopping)
    {
        while (!stopping.IsCancellationRequested)
        {
            try
            {
                await work(stopping);
            }
            catch (KvException error)
            {
                log.LogWarning("retrying in a second: {Cause}", error.Message);
                await Task.Delay(TimeSpan.FromSeconds(1), stopping);
            }
        }
    }
}
