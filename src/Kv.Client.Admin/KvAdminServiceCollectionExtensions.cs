using Kv.Client;
using Kv.Client.Admin;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;

// Where every host has its Add methods, so that no using is needed to find these.
namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Registers <see cref="KvAdmin"/> with the services of a host.</summary>
public static class KvAdminServiceCollectionExtensions
{
    /// <summary>Registers a <see cref="KvAdmin"/> for the cluster that <c>AddKvClient</c> configures.</summary>
    /// <param name="services">The host's services.</param>
    /// <returns>The services, for chaining.</returns>
    public static IServiceCollection AddKvAdmin(this IServiceCollection services)
    {
        ArgumentNullException.ThrowIfNull(services);
        services.TryAddSingleton(static provider =>
            new KvAdmin(provider.GetRequiredService<IOptions<KvClientOptions>>().Value));
        return services;
    }
}
