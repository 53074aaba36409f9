using System.Net;
using System.Reflection;
using Kv.Client;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;

namespace Kv.Orleans.Tests;

/// <summary>The providers of a silo that is built, but not started.</summary>
internal sealed class Providers : IAsyncDisposable
{
    public const string Cluster = "main";

    private readonly IHost _host;

    public Providers(Action<ISiloBuilder> configure, string service = "shop", string cluster = Cluster)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.UseOrleans(silo => configure(silo.Configure<ClusterOptions>(options =>
        {
            options.ServiceId = service;
            options.ClusterId = cluster;
        })));
        _host = builder.Build();
    }

    public static string RepositoryRoot => typeof(Providers).Assembly.GetCustomAttributes<AssemblyMetadataAttribute>()
        .Single(one => one.Key == "RepositoryRoot").Value!;

    public IServiceProvider Services => _host.Services;

    public IGrainStorage Storage => Services.GetRequiredKeyedService<IGrainStorage>("Default");

    public IMembershipTable Table => Services.GetRequiredService<IMembershipTable>();

    public IReminderTable Reminders => Services.GetRequiredService<IReminderTable>();

    public static Providers On(IKvClient client, string service = "shop", string cluster = Cluster) => new(
        silo => silo.UseKvClustering().AddKvGrainStorageAsDefault().UseKvReminders().Services.AddSingleton(client),
        service, cluster);

    public static DateTime Time(int second) => new DateTime(2026, 1, 1, 0, 0, 0, DateTimeKind.Utc).AddSeconds(second);

    public static MembershipEntry Silo(int number, SiloStatus status = SiloStatus.Active, int second = 0) => new()
    {
        SiloAddress =
            SiloAddress.New(number % 2 == 0 ? IPAddress.IPv6Loopback : IPAddress.Loopback, 11_000 + number, 7),
        Status = status,
        SuspectTimes = [],
        ProxyPort = 30_000 + number,
        HostName = "machine",
        SiloName = $"silo {number}",
        RoleName = "web",
        UpdateZone = 2,
        FaultZone = 3,
        StartTime = Time(0),
        IAmAliveTime = Time(second),
    };

    public ValueTask DisposeAsync() => ((IAsyncDisposable)_host).DisposeAsync();
}
