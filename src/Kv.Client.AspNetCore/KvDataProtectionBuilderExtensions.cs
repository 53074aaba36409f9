using Kv.Client;
using Kv.Client.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.AspNetCore.DataProtection.KeyManagement.Internal;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

// The namespace of the other PersistKeysTo methods.
namespace Microsoft.AspNetCore.DataProtection;

/// <summary>Keeps the key ring of ASP.NET Core Data Protection in a cluster.</summary>
public static class KvDataProtectionBuilderExtensions
{
    /// <summary>
    /// Stores the key ring through the host's <see cref="IKvClient"/>, so that every instance accepts the cookies and
    /// antiforgery tokens of the others. A new or revoked key reaches all instances at once. Unless
    /// <c>SetApplicationName</c> is called, the application's name isolates its payloads, and not its directory.
    /// </summary>
    /// <remarks>A user who may read the prefix can forge cookies, unless a certificate protects the keys.</remarks>
    /// <param name="builder">The result of <c>AddDataProtection</c>.</param>
    /// <param name="prefix">The key prefix of the key ring. Nothing else may be stored below it.</param>
    /// <returns>The builder, for chaining.</returns>
    public static IDataProtectionBuilder PersistKeysToKvStore(
        this IDataProtectionBuilder builder, string prefix = "data-protection/")
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(prefix);
        IServiceCollection services = builder.Services;
        services.Replace(ServiceDescriptor.Singleton(provider => new KeyRingRepository(
            ClientOf(provider), prefix,
            provider.GetService<IHostApplicationLifetime>()?.ApplicationStarted ?? default)));
        services.AddOptions<KeyManagementOptions>()
            .Configure<KeyRingRepository>(static (options, repository) => options.XmlRepository = repository);
        services.AddOptions<DataProtectionOptions>().PostConfigure<IServiceProvider>(IsolateByName);

        // An application's own key manager stays, and notices changes in its own way.
        if (TypeOf<IKeyManager>(services) == typeof(XmlKeyManager))
        {
            services.Replace(ServiceDescriptor.Singleton<IKeyManager>(
                static provider => new DeletableKeys(ActivatorUtilities.CreateInstance<XmlKeyManager>(provider))));
            MaybeAddWatch(services);
        }

        return builder;
    }

    /// <summary>An application's own key ring provider stays too.</summary>
    private static void MaybeAddWatch(IServiceCollection services)
    {
        if (TypeOf<IKeyRingProvider>(services) is not { } type || type.Assembly != typeof(XmlKeyManager).Assembly)
        {
            return;
        }

        services.AddSingleton(provider => new ReloadableKeyRing(
            provider.GetRequiredService<IKeyManager>(),
            provider.GetRequiredService<IOptions<KeyManagementOptions>>().Value.XmlRepository!,
            keys => (IKeyRingProvider)ActivatorUtilities.CreateInstance(provider, type, keys)));
        services.Replace(ServiceDescriptor.Singleton<IKeyRingProvider>(
            static provider => provider.GetRequiredService<ReloadableKeyRing>()));
        services.AddHostedService<KeyRingWatch>();
    }

    private static Type? TypeOf<TService>(IServiceCollection services) => services
        .LastOrDefault(static one => !one.IsKeyedService && one.ServiceType == typeof(TService))?.ImplementationType;

    private static IKvClient ClientOf(IServiceProvider provider) => provider.GetService<IKvClient>()
        ?? throw new InvalidOperationException(
            "PersistKeysToKvStore needs a client: call builder.AddKvStore() for an embedded cluster, or "
                + "services.AddKvClient() for a separate one");

    /// <summary>The default is the content root, which differs between instances and between deployments.</summary>
    private static void IsolateByName(DataProtectionOptions options, IServiceProvider provider)
    {
        if (options.ApplicationDiscriminator == provider.GetApplicationUniqueIdentifier()
            && provider.GetService<IHostEnvironment>()?.ApplicationName is { Length: > 0 } name)
        {
            options.ApplicationDiscriminator = name;
        }
    }
}
