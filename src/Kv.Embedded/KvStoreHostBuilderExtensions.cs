using Kv.Client;
using Kv.Embedded;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Diagnostics.HealthChecks;

// Every host imports this namespace, so that AddKvStore needs no using.
namespace Microsoft.Extensions.Hosting;

/// <summary>Makes the instances of an application a KvStore cluster.</summary>
public static class KvStoreHostBuilderExtensions
{
    /// <summary>
    /// Runs a store as a child process, with the settings of the configuration section <c>KvStore</c>. Registers
    /// <see cref="IKvClient"/>, and the health checks <c>kv</c> and <c>kv-store</c> with the tag <c>ready</c>. With the
    /// connection string <c>Kv</c>, the client uses that cluster, and no store runs. Under a
    /// <c>WebApplicationFactory</c> or a build-time tool, the store is in memory.
    /// </summary>
    /// <remarks>
    /// The host's start throws <see cref="InvalidOperationException"/> if a setting is missing or wrong, or if the
    /// store cannot use its ports, its directory or this platform. So does an operation before the host's start.
    /// </remarks>
    /// <param name="builder">The application's builder.</param>
    /// <returns>The same builder.</returns>
    public static IHostApplicationBuilder AddKvStore(this IHostApplicationBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        IServiceCollection services = builder.Services;
        if (services.Any(static service => service.ServiceType == typeof(HostedStore)))
        {
            return builder;
        }

        services.TryAddSingleton(Platform.Current);
        services.AddSingleton(new TemporaryUse(services, builder.Environment));
        services.AddSingleton<HostedStore>();

        // First, so that hosted services which were added earlier find the store running too.
        services.Insert(
            0, ServiceDescriptor.Singleton<IHostedService>(static all => all.GetRequiredService<HostedStore>()));
        services.Insert(1, ServiceDescriptor.Singleton<IHostedService, StoreOnlyStart>());
        services.AddKvClient();
        services.AddOptions<KvClientOptions>()
            .PostConfigure<HostedStore>(static (options, store) => store.Configure(options));
        services.AddHostedService<MemberWatch>();
        services.AddHealthChecks().Add(new HealthCheckRegistration(
            "kv-store", static all => all.GetRequiredService<HostedStore>(), failureStatus: null, tags: ["ready"]));
        return builder;
    }
}
