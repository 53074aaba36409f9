using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Kv.Client.Extensions.Tests;

/// <summary>The client as a service of a host.</summary>
public sealed class AddKvClientTests
{
    private static CancellationToken Ct => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("Kv", "a:1,b:2")]
    [InlineData("Kv:Seeds", "a:1,b:2")]
    [InlineData("ConnectionStrings:Kv", "http://a:1,b:2")]
    public void Seeds_ComeFromTheConfiguration(string key, string value)
    {
        using ServiceProvider services = Services(new() { [key] = value });

        Assert.Equal(["a:1", "b:2"], services.GetRequiredService<KvClient>().Options.Seeds);
    }

    [Fact]
    public void KeyedClient_HasItsOwnOptionsAndHealthCheck()
    {
        using ServiceProvider services = Services(
            new() { ["Kv"] = "a:1", ["ConnectionStrings:Orders"] = "b:2" },
            collection => collection.AddKeyedKvClient("Orders", options => options.OperationsMax = 8).AddKvClient());

        KvClientOptions keyed = Assert.IsType<KvClient>(services.GetRequiredKeyedService<IKvClient>("Orders")).Options;
        KvClientOptions plain = Assert.IsType<KvClient>(services.GetRequiredService<IKvClient>()).Options;
        Assert.Equal(
            ("b:2", 8, "a:1", 65_536), (keyed.Seeds[0], keyed.OperationsMax, plain.Seeds[0], plain.OperationsMax));
        Assert.Equal(
            ["kv-Orders", "kv"],
            services.GetRequiredService<Microsoft.Extensions.Options.IOptions<HealthCheckServiceOptions>>().Value
                .Registrations.Select(check => check.Name));
    }

    [Fact]
    public void Options_ComeFromTheSection_ThenFromCode()
    {
        using ServiceProvider services = Services(
            new()
            {
                ["Orders:Seeds:0"] = "a:1",
                ["Orders:Seeds:1"] = "b:2",
                ["Orders:OperationTimeout"] = "00:00:03",
                ["Orders:OperationsMax"] = "7",
            },
            collection => collection.AddKvClient("Orders", options => options.OperationsMax = 8));

        var client = services.GetRequiredService<IKvClient>();
        KvClientOptions options = Assert.IsType<KvClient>(client).Options;
        Assert.Same(client, services.GetRequiredService<KvClient>());
        Assert.Equal(["a:1", "b:2"], options.Seeds);
        Assert.Equal(TimeSpan.FromSeconds(3), options.OperationTimeout);
        Assert.Equal(8, options.OperationsMax);
        Assert.True(options is { CancelsAsCanceled: true, ConnectLazily: true });
    }

    [Theory]
    [InlineData("Kv:OperationTimeut", "3", "Kv:OperationTimeut: no such setting; there are Seeds, OperationTimeout,")]
    [InlineData("Kv:OperationTimeout", "soon", "Kv:OperationTimeout: 'soon' is not a time as 00:00:10")]
    [InlineData("Kv:OperationsMax", "-1", "Kv:OperationsMax: '-1' is not a whole number")]
    [InlineData("Kv:ConnectLazily", "", "Kv:ConnectLazily: '' is not true or false")]
    [InlineData("Other", "", "no seeds are configured: set Kv:Seeds or ConnectionStrings:Kv")]
    public void Mistakes_AreNamed(string key, string value, string message)
    {
        using ServiceProvider services = Services(new() { [key] = value });

        var error = Assert.Throws<InvalidOperationException>(() => services.GetRequiredService<IKvClient>());
        Assert.StartsWith(message, error.Message);
    }

    [Fact]
    public async Task HealthCheck_SaysWhetherAReadIsAnswered()
    {
        await using var fake = new Testing.KvFake(options => options.OperationTimeout = TimeSpan.FromSeconds(2));
        var collection = new ServiceCollection();
        collection.AddLogging();
        collection.AddSingleton<IKvClient>(fake.Client);
        collection.AddKvClient(options => options.Seeds = ["a:1"]);
        await using ServiceProvider services = collection.BuildServiceProvider();
        var health = services.GetRequiredService<HealthCheckService>();

        Assert.Equal(HealthStatus.Healthy, (await health.CheckHealthAsync(Ct)).Entries["kv"].Status);
        fake.IsUnreachable = true;
        HealthReportEntry entry = (await health.CheckHealthAsync(Ct)).Entries["kv"];
        Assert.Equal(HealthStatus.Unhealthy, entry.Status);
        Assert.Contains("unreachable", entry.Description);
    }

    [Fact]
    public async Task Host_WithoutACluster_StartsAndStops()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings());
        builder.Configuration["Kv:Seeds"] = "127.0.0.1:1";
        builder.Services.AddKvClient();
        builder.Services.AddKvClient();
        using IHost host = builder.Build();

        await host.StartAsync(Ct);
        Assert.NotNull(host.Services.GetRequiredService<IKvClient>());
        await host.StopAsync(Ct);
    }

    private static ServiceProvider Services(
        Dictionary<string, string?> settings, Action<IServiceCollection>? add = null)
    {
        var services = new ServiceCollection();
        services.AddSingleton<IConfiguration>(new ConfigurationBuilder().AddInMemoryCollection(settings).Build());
        (add ?? (static collection => collection.AddKvClient()))(services);
        return services.BuildServiceProvider();
    }
}
