using Kv.Client;
using Kv.Client.Extensions;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;

// Where every host has its Add methods, so that no using is needed to find these.
namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Registers the distributed cache with the services of a host.</summary>
public static class KvCacheServiceCollectionExtensions
{
    /// <summary>
    /// Registers the cluster as the host's <see cref="IDistributedCache"/>, using the registered
    /// <see cref="IKvClient"/>.
    /// </summary>
    /// <param name="services">The host's services.</param>
    /// <param name="configure">Sets the cache's options.</param>
    /// <returns>The services, for chaining.</returns>
    public static IServiceCollection AddKvDistributedCache(
        this IServiceCollection services, Action<KvCacheOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        services.AddOptions<KvCacheOptions>().Configure(configure ?? (static _ => { }));
        services.Replace(ServiceDescriptor.Singleton<IDistributedCache>(static provider => new KvDistributedCache(
            provider.GetRequiredService<IKvClient>(),
            provider.GetRequiredService<IOptions<KvCacheOptions>>().Value,
            provider.GetService<TimeProvider>())));
        return services;
    }
}
