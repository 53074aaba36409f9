using Kv.Orleans;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Providers;

[assembly: RegisterProvider("KvStore", "Clustering", "Silo", typeof(ConfiguredProviders.Clustering))]
[assembly: RegisterProvider("KvStore", "Clustering", "Client", typeof(ConfiguredProviders.Clustering))]
[assembly: RegisterProvider("KvStore", "GrainStorage", "Silo", typeof(ConfiguredProviders.Storage))]
[assembly: RegisterProvider("KvStore", "Reminders", "Silo", typeof(ConfiguredProviders.Reminders))]

namespace Kv.Orleans;

/// <summary>
/// The providers that the configuration section Orleans chooses with <c>"ProviderType": "KvStore"</c>.
/// </summary>
internal static class ConfiguredProviders
{
    private static readonly string[] ClientKeys = ["ServiceKey", "ConnectionName", "ConnectionString"];
    private static readonly string[] Keys = ["ProviderType", "Prefix", .. ClientKeys];

    private static Action<KvProviderOptions> Read(IServiceCollection services, IConfigurationSection section)
    {
        foreach (IConfigurationSection setting in section.GetChildren())
        {
            if (!Keys.Contains(setting.Key, StringComparer.OrdinalIgnoreCase))
            {
                throw new OrleansConfigurationException(
                    $"{setting.Path}: no such setting; there are {string.Join(", ", Keys)}");
            }
        }

        string? serviceKey = AddClient(services, section);
        return options =>
        {
            options.Prefix = section["Prefix"] ?? options.Prefix;
            options.ServiceKey = serviceKey ?? options.ServiceKey;
        };
    }

    /// <summary>Returns the service key of the client that the section names; null = it names none.</summary>
    private static string? AddClient(IServiceCollection services, IConfigurationSection section)
    {
        if (ClientKeys.Count(key => !string.IsNullOrEmpty(section[key])) > 1)
        {
            throw new OrleansConfigurationException(
                $"{section.Path} names more than one cluster; keep one of {string.Join(", ", ClientKeys)}");
        }

        if (section["ConnectionName"] is { Length: > 0 } connectionName)
        {
            services.AddKeyedKvClient(connectionName);
            return connectionName;
        }

        if (section["ConnectionString"] is { Length: > 0 } seeds)
        {
            string name = section.Path.Replace(':', '-');
            services.AddKeyedKvClient(name, options => options.Seeds = [seeds]);
            return name;
        }

        return section["ServiceKey"] is { Length: > 0 } serviceKey ? serviceKey : null;
    }

    internal sealed class Clustering : IProviderBuilder<ISiloBuilder>, IProviderBuilder<IClientBuilder>
    {
        public void Configure(ISiloBuilder builder, string? name, IConfigurationSection configurationSection) =>
            builder.UseKvClustering(Read(builder.Services, configurationSection));

        public void Configure(IClientBuilder builder, string? name, IConfigurationSection configurationSection) =>
            builder.UseKvClustering(Read(builder.Services, configurationSection));
    }

    internal sealed class Storage : IProviderBuilder<ISiloBuilder>
    {
        public void Configure(ISiloBuilder builder, string? name, IConfigurationSection configurationSection) =>
            builder.AddKvGrainStorage(name!, Read(builder.Services, configurationSection));
    }

    internal sealed class Reminders : IProviderBuilder<ISiloBuilder>
    {
        public void Configure(ISiloBuilder builder, string? name, IConfigurationSection configurationSection) =>
            builder.UseKvReminders(Read(builder.Services, configurationSection));
    }
}
