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
    /// Adds one <see cref="IKvClient"/> for the process, and a health check "kv". Its options come from the section
    /// <paramref name="section"/> of the host's configuration, whose <c>Seeds</c> is one text or a list, or from the
    /// connection string of that name; then from <paramref name="configure"/>. It connects with its first operation,
    /// writes to the host's log, and ends what is cancelled as <see cref="OperationCanceledException"/>.
    /// </summary>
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

    /// <summary>The same with options from <paramref name="configure"/> after those of the section "Kv".</summary>
    public static IServiceCollection AddKvClient(
        this IServiceCollection services, Action<KvClientOptions> configure) =>
        services.AddKvClient(DefaultSection, configure);

    /// <summary>
    /// Adds a client of another cluster as the keyed service <paramref name="name"/>, and a health check
    /// "kv-<paramref name="name"/>". Its options are the named options of that name: from the configuration section or
    /// connection string <paramref name="name"/>, then from <paramref name="configure"/>.
    /// </summary>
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
        return options.Seeds.Count > 0
            ? new KvClient(options)
            : throw new InvalidOperationException(
                $"no store is named: set {section}:Seeds or ConnectionStrings:{section} in the configuration to "
                + "host:port, several with commas between");
    }
}
