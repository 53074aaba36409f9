using Kv.Client;
using Kv.Orleans;
using Kv.Orleans.Clustering;
using Kv.Orleans.Reminders;
using Kv.Orleans.Storage;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Messaging;
using Orleans.Providers;
using Orleans.Runtime.Hosting;
using Orleans.Serialization;
using Orleans.Serialization.Serializers;
using Orleans.Storage;

// The namespace of the other providers' methods, which an Orleans project imports by itself.
namespace Orleans.Hosting;

/// <summary>
/// Registers KvStore's providers with Orleans. They use the host's <see cref="IKvClient"/>, which <c>AddKvStore</c> or
/// <c>AddKvClient</c> registers.
/// </summary>
public static class KvOrleansBuilderExtensions
{
    /// <summary>Keeps the silos' membership table in the cluster. The silo's start waits for a quorum.</summary>
    /// <param name="builder">The silo's builder.</param>
    /// <param name="configure">Sets the options.</param>
    /// <returns>The builder, for chaining.</returns>
    public static ISiloBuilder UseKvClustering(this ISiloBuilder builder, Action<KvClusteringOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        AddMembershipTable(builder.Services, configure);
        builder.Services.AddSingleton<IMembershipTable>(static all => all.GetRequiredService<MembershipTable>());
        builder.Services.Configure<ClusterMembershipOptions>(ShortenHeartbeats);
        builder.Services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>, ExitPatience>();
        return builder;
    }

    /// <summary>Finds the silos' gateways in their membership table.</summary>
    /// <param name="builder">The Orleans client's builder.</param>
    /// <param name="configure">Sets the options, which must match those of the silos.</param>
    /// <returns>The builder, for chaining.</returns>
    public static IClientBuilder UseKvClustering(
        this IClientBuilder builder, Action<KvClusteringOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        AddMembershipTable(builder.Services, configure);
        builder.Services.AddSingleton<IGatewayListProvider, GatewayList>();
        return builder;
    }

    /// <summary>Keeps the state of grains that name no storage provider in the cluster.</summary>
    /// <param name="builder">The silo's builder.</param>
    /// <param name="configure">Sets the options.</param>
    /// <returns>The builder, for chaining.</returns>
    public static ISiloBuilder AddKvGrainStorageAsDefault(
        this ISiloBuilder builder, Action<KvGrainStorageOptions>? configure = null) =>
        builder.AddKvGrainStorage(ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME, configure);

    /// <summary>Adds a named grain storage provider that keeps state in the cluster.</summary>
    /// <param name="builder">The silo's builder.</param>
    /// <param name="name">The name by which grains choose this provider.</param>
    /// <param name="configure">Sets the options.</param>
    /// <returns>The builder, for chaining.</returns>
    public static ISiloBuilder AddKvGrainStorage(
        this ISiloBuilder builder, string name, Action<KvGrainStorageOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(name);
        IServiceCollection services = builder.Services;
        AddOptions(services, name, configure);
        services.AddTransient<IPostConfigureOptions<KvGrainStorageOptions>,
            DefaultStorageProviderSerializerOptionsConfigurator<KvGrainStorageOptions>>();
        services.AddGrainStorage(name, static (all, name) =>
        {
            KvGrainStorageOptions options = all.GetRequiredService<IOptionsMonitor<KvGrainStorageOptions>>().Get(name);
            return new GrainStorage(
                name, KeySpace.Of(all, options), options.GrainStorageSerializer,
                all.GetRequiredService<IActivatorProvider>());
        });
        return builder;
    }

    /// <summary>Keeps the reminders in the cluster.</summary>
    /// <param name="builder">The silo's builder.</param>
    /// <param name="configure">Sets the options.</param>
    /// <returns>The builder, for chaining.</returns>
    public static ISiloBuilder UseKvReminders(this ISiloBuilder builder, Action<KvReminderOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        builder.AddReminders();
        AddOptions(builder.Services, Options.DefaultName, configure);
        builder.Services.AddSingleton<IReminderTable>(static all =>
            new ReminderTable(KeySpace.Of(all, all.GetRequiredService<IOptions<KvReminderOptions>>().Value)));
        return builder;
    }

    /// <summary>
    /// A starting silo waits for each listed one until that has missed three heartbeats. The last embedded silo to stop
    /// has no quorum, and always stays listed.
    /// </summary>
    private static void ShortenHeartbeats(ClusterMembershipOptions options)
    {
        if (options.IAmAliveTablePublishTimeout == new ClusterMembershipOptions().IAmAliveTablePublishTimeout)
        {
            options.IAmAliveTablePublishTimeout = TimeSpan.FromSeconds(5);
        }
    }

    private static void AddMembershipTable(IServiceCollection services, Action<KvClusteringOptions>? configure)
    {
        AddOptions(services, Options.DefaultName, configure);
        services.AddSingleton(static all => new MembershipTable(
            KeySpace.Of(all, all.GetRequiredService<IOptions<KvClusteringOptions>>().Value),
            all.GetRequiredService<IOptions<ClusterOptions>>().Value.ClusterId,
            all.GetRequiredService<ILogger<MembershipTable>>()));
    }

    private static void AddOptions<TOptions>(IServiceCollection services, string name, Action<TOptions>? configure)
        where TOptions : KvProviderOptions
    {
        services.AddOptions<TOptions>(name).Configure(configure ?? (static _ => { }));

        // Orleans sends only exceptions of known namespaces to a grain's caller.
        services.Configure<ExceptionSerializationOptions>(
            static options => options.SupportedNamespacePrefixes.UnionWith(["Kv.Client", "Newtonsoft.Json"]));
    }
}
