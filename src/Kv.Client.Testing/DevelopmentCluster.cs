using Microsoft.Extensions.Logging;

namespace Kv.Client.Testing;

/// <summary>KvStore.Embedded calls this by its name, on platforms that have no durable store.</summary>
internal static class DevelopmentCluster
{
    public static async Task<(string Seeds, IAsyncDisposable Cluster)> StartAsync(ILoggerFactory loggers)
    {
        KvTestCluster cluster = await KvTestCluster.StartAsync(storeCount: 1, loggers);
        return (cluster.Seeds, cluster);
    }
}
