using Kv.Client;
using Kv.Client.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Orleans.TestingHost;

namespace Kv.Orleans.Tests.Silos;

/// <summary>Silos and an Orleans client, on a separate cluster.</summary>
[Long]
public sealed class SiloTests
{
    [Fact]
    public async Task StateAndReminders_OutliveTheirSiloAndAStore_AndErrorsReachTheClient()
    {
        await using KvTestCluster stores = await KvTestCluster.StartAsync();
        await using TestCluster silos = Build(stores);
        await silos.DeployAsync();
        ICartGrain[] carts = [.. Enumerable.Range(0, 10).Select(key => silos.Client.GetGrain<ICartGrain>(key))];
        await Task.WhenAll(carts.Select(cart => cart.SetAsync("apple")));
        await Task.WhenAll(carts.Select(cart => cart.RemindAsync()));

        await stores.StopAsync(0);
        await silos.StopSiloAsync(silos.Silos[1]);

        foreach (ICartGrain cart in carts)
        {
            string before = await cart.GetAsync();
            Assert.StartsWith("apple", before);
            await Wait.UntilAsync(async () => await cart.GetAsync() == before ? "the reminder has not fired" : null);
        }

        OrleansException error = await Assert.ThrowsAsync<OrleansException>(
            () => silos.Client.GetGrain<ICartGrain>(99).SetAsync(new string('x', 2 << 20)));
        Assert.Contains("limits.valueBytesMax", Assert.IsType<KvInvalidRequestException>(error.InnerException).Message);
    }

    /// <summary>With Orleans's own patience, the watchdog ends this test.</summary>
    [Fact]
    public async Task SiloThatCannotRecordItsExit_Stops_AndIsDeclaredDeadLater()
    {
        await using KvTestCluster stores = await KvTestCluster.StartAsync();
        await using TestCluster silos = Build(stores);
        await silos.DeployAsync();
        SiloHandle leaving = silos.Silos[1];
        stores.CutOff(0);
        stores.CutOff(1);
        Watchdog.Current.Reach("the outage");

        await silos.StopSiloAsync(leaving);

        Watchdog.Current.Reach("the exit");
        stores.Reconnect(0);
        stores.Reconnect(1);
        Assert.False(leaving.IsActive);
        await Wait.UntilAsync(() => silos.GetSiloServiceProvider(silos.Silos[0].SiloAddress)
            .GetRequiredService<ISiloStatusOracle>().IsDeadSilo(leaving.SiloAddress));
    }

    private static TestCluster Build(KvTestCluster stores)
    {
        var builder = new TestClusterBuilder(2);
        builder.Options.UseTestClusterMembership = false;
        builder.Options.ConfigureFileLogging = false;
        builder.Properties["ConnectionStrings:Kv"] = stores.Seeds;
        builder.AddSiloBuilderConfigurator<UsesKvStore>().AddClientBuilderConfigurator<UsesKvStore>();
        return builder.Build();
    }

    private sealed class UsesKvStore : ISiloConfigurator, IClientBuilderConfigurator
    {
        public void Configure(ISiloBuilder silo) => silo.UseKvClustering().AddKvGrainStorageAsDefault().UseKvReminders()
            .Configure<ReminderOptions>(options => options.MinimumReminderPeriod = TimeSpan.FromSeconds(1))
            .Services.AddKvClient();

        public void Configure(IConfiguration configuration, IClientBuilder client) =>
            client.UseKvClustering().Services.AddKvClient();
    }
}
