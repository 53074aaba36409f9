using Kv.Client;
using Kv.Client.Services;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

// Where every host has its Add methods, so that no using is needed to find these.
namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Registers a <see cref="KvClient"/> with the services of a host.</summary>
public static class KvClientServiceCollectionExtensions
{
    private const string DefaultSection = "Kv";

    /// <summary>
    /// Registers a singleton <see cref="IKvClient"/> and the health check "kv". The client connects with its first
    /// operation, writes to the host's log, and throws <see cref="OperationCanceledException"/> on cancellation.
    /// </summary>
    /// <param name="services">The host's services.</param>
    /// <param name="section">The configuration section, or the connection string, with the seeds and options.</param>
    /// <param name="configure">Sets options after the configuration.</param>
    /// <returns>The services, for chaining.</returns>
    public static IServiceCollection AddKvClient(
        this IServiceCollection services, string section = DefaultSection, Action<KvClientOptions>? configure = null)
    {
        AddOptions(services, Options.Options.DefaultName, section, configure);
        if (services.Any(static service => service.ServiceType == typeof(KvClient) && !service.IsKeyedService))
        {
            return services;
        }

        services.AddSingleton(
            provider => Make(provider.GetRequiredService<IOptions<KvClientOptions>>().Value, section));
        services.TryAddSingleton<IKvClient>(static provider => provider.GetRequiredService<KvClient>());
        services.AddHealthChecks().AddCheck<KvHealthCheck>("kv", tags: ["ready"]);
        return services;
    }

    /// <summary>
    /// Registers a singleton <see cref="IKvClient"/> and the health check "kv", configured by the section "Kv".
    /// </summary>
    /// <param name="services">The host's services.</param>
    /// <param name="configure">Sets options after the configuration.</param>
    /// <returns>The services, for chaining.</returns>
    public static IServiceCollection AddKvClient(
        this IServiceCollection services, Action<KvClientOptions> configure) =>
        services.AddKvClient(DefaultSection, configure);

    /// <summary>
    /// Registers the client of another cluster as a keyed <see cref="IKvClient"/>, with the health check "kv-" and its
    /// name.
    /// </summary>
    /// <param name="services">The host's services.</param>
    /// <param name="name">The service key, and the name of the configuration section or connection string.</param>
    /// <param name="configure">Sets options after the configuration.</param>
    /// <returns>The services, for chaining.</returns>
    public static IServiceCollection AddKeyedKvClient(
        this IServiceCollection services, string name, Action<KvClientOptions>? configure = null)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        AddOptions(services, name, name, configure);
        if (services.Any(service => service.ServiceType == typeof(KvClient) && name.Equals(service.ServiceKey)))
        {
            return services;
        }

        services.AddKeyedSingleton(
            name,
            (provider, _) => Make(provider.GetRequiredService<IOptionsMonitor<KvClientOptions>>().Get(name), name));
        services.TryAddKeyedSingleton<IKvClient>(
            name, (provider, _) => provider.GetRequiredKeyedService<KvClient>(name));
        services.AddHealthChecks().Add(new HealthCheckRegistration(
            $"kv-{name}",
            provider => new KvHealthCheck(provider.GetRequiredKeyedService<IKvClient>(name)),
            failureStatus: null,
            tags: ["ready"]));
        return services;
    }

    private static void AddOptions(
        IServiceCollection services, string name, string section, Action<KvClientOptions>? configure)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentException.ThrowIfNullOrEmpty(section);
        OptionsBuilder<KvClientOptions> options = services.AddOptions<KvClientOptions>(name)
            .Configure<IServiceProvider>((target, provider) =>
            {
                target.ConnectLazily = true;
                target.CancelsAsCanceled = true;
                target.LoggerFactory = provider.GetService<ILoggerFactory>();
                if (provider.GetService<IConfiguration>() is { } configuration)
                {
                    ClientConfiguration.Read(configuration, section, target);
                }
            });
        if (configure is not null)
        {
            options.Configure(configure);
        }
    }

    private static KvClient Make(KvClientOptions options, string section)
    {
        return options.Seeds.Count > 0 || options.SitesHeld is [_, ..]
            ? new KvClient(options)
            : throw new InvalidOperationException(
                $"no seeds are configured: set {section}:Seeds or ConnectionStrings:{section} to a comma-separated "
                    + "list of host:port");
    }
}
