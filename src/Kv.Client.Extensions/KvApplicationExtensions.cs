using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.ServiceDiscovery;

namespace Kv.Client;

/// <summary>Adds live configuration and service discovery to a .NET host.</summary>
public static class KvApplicationExtensions
{
    /// <summary>
    /// Adds the keys with a prefix as settings that reload when they change; <c>/</c> separates sections. Loading
    /// fails if the cluster is unavailable. Later, an outage or a denial keeps the last values.
    /// </summary>
    /// <param name="builder">The configuration.</param>
    /// <param name="client">The client, which must outlive the configuration.</param>
    /// <param name="prefix">The key prefix, such as <c>config/shop/</c>. A final letter or digit gets a slash.</param>
    /// <returns>The configuration.</returns>
    public static IConfigurationBuilder AddKv(this IConfigurationBuilder builder, IKvClient client, string prefix) =>
        builder.AddKv(client, prefix, optional: false);

    /// <summary>
    /// Adds the keys with a prefix as settings that reload when they change; <c>/</c> separates sections. After the
    /// first load, an outage or a denial keeps the last values.
    /// </summary>
    /// <param name="builder">The configuration.</param>
    /// <param name="client">The client, which must outlive the configuration.</param>
    /// <param name="prefix">The key prefix, such as <c>config/shop/</c>. A final letter or digit gets a slash.</param>
    /// <param name="optional">
    /// Whether the application starts without these settings if the cluster is unavailable for the client's timeout.
    /// They then load when the cluster returns. A denial fails the first load in either case.
    /// </param>
    /// <returns>The configuration.</returns>
    public static IConfigurationBuilder AddKv(
        this IConfigurationBuilder builder, IKvClient client, string prefix, bool optional)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(prefix);
        bool endsInName = prefix is [.., var last] && char.IsLetterOrDigit(last);
        return builder.Add(new MirroredConfiguration.Source(client, endsInName ? prefix + "/" : prefix, optional));
    }

    /// <summary>
    /// Resolves a host name without dots, as in <c>http://cart</c>, to the instances that are registered for it. It
    /// uses the host's <see cref="IKvClient"/>. HTTP clients opt in with <c>AddServiceDiscovery</c>.
    /// </summary>
    /// <param name="services">The services.</param>
    /// <param name="prefix">What precedes the names of services in their keys.</param>
    /// <returns>The services.</returns>
    public static IServiceCollection AddKvServiceDiscovery(this IServiceCollection services, string prefix = "svc/")
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(prefix);

        // First, because the fallback to DNS applies only while no provider has found an instance.
        services.Insert(0, ServiceDescriptor.Singleton<IServiceEndpointProviderFactory>(
            provider => new ServiceDirectory(provider.GetRequiredService<IKvClient>(), prefix)));
        return services.AddServiceDiscovery();
    }
}
