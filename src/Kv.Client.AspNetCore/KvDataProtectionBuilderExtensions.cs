using Kv.Client;
using Kv.Client.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;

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
        services.Replace(ServiceDescriptor.Singleton(provider => new KeyRingRepository(ClientOf(provider), prefix)));
        services.AddOptions<KeyManagementOptions>()
            .Configure<KeyRingRepository>(static (options, repository) => options.XmlRepository = repository);
        services.AddOptions<DataProtectionOptions>().PostConfigure<IServiceProvider>(IsolateByName);

        // An application's own key manager stays, and notices changes in its own way.
        if (services.Any(static one => !one.IsKeyedService && one.ImplementationType == typeof(XmlKeyManager)))
        {
            services.AddSingleton(static provider =>
                new WatchedKeys(ActivatorUtilities.CreateInstance<XmlKeyManager>(provider)));
            services.Replace(ServiceDescriptor.Singleton<IKeyManager>(
                static provider => provider.GetRequiredService<WatchedKeys>()));
            services.AddHostedService<KeyRingWatch>();
        }

        return builder;
    }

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
