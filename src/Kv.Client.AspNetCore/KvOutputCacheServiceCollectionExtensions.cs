using Kv.Client;
using Kv.Client.AspNetCore;
using Microsoft.AspNetCore.OutputCaching;
using Microsoft.Extensions.DependencyInjection.Extensions;

// The namespace of every host's Add methods, so that no using is needed to find this one.
namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Registers the output cache with the services of a host.</summary>
public static class KvOutputCacheServiceCollectionExtensions
{
    /// <summary>Adds output caching, stored through the host's <see cref="IKvClient"/>.</summary>
    /// <param name="services">The host's services.</param>
    /// <param name="prefix">The key prefix of the cached responses.</param>
    /// <returns>The services, for chaining.</returns>
    public static IServiceCollection AddKvOutputCache(
        this IServiceCollection services, string prefix = KvOutputCacheStore.DefaultPrefix) => services
        .AddOutputCache()
        .Replace(ServiceDescriptor.Singleton<IOutputCacheStore>(
            provider => new KvOutputCacheStore(provider.GetRequiredService<IKvClient>(), prefix)));
}
