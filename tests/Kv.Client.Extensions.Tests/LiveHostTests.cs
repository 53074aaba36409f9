using Kv.Client.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.ServiceDiscovery;

namespace Kv.Client.Extensions.Tests;

public sealed class LiveHostTests
{
    private static CancellationToken Ct => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Host_ReloadsItsOptions_AndFollowsTheInstancesOfAService()
    {
        await using KvTestCluster cluster = await KvTestCluster.StartAsync(storeCount: 1, cancellationToken: Ct);
        KvClient kv = cluster.Client;
        await kv.PutAsync("config/Shop/Limit", "1", Ct);
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder(["--urls", "http://127.0.0.1:0"]);
        builder.Logging.ClearProviders();
        builder.Configuration.AddKv(kv, "config/");
        builder.Services.Configure<Shop>(builder.Configuration.GetSection("Shop"));
        builder.Services.AddSingleton<IKvClient>(kv).AddKvServiceDiscovery().AddHttpClient("").AddServiceDiscovery()
            .ConfigurePrimaryHttpMessageHandler(() => new SocketsHttpHandler { UseProxy = false });
        await using WebApplication app = builder.Build();
        app.MapGet("/", (IOptionsMonitor<Shop> shop) => shop.CurrentValue.Limit);
        await app.StartAsync(Ct);
        using HttpClient http = app.Services.GetRequiredService<IHttpClientFactory>().CreateClient();
        int port = new Uri(app.Urls.Single()).Port;
        KvRegistration first = await kv.RegisterAsync("svc/cart", $"127.0.0.1:{port}", TimeSpan.FromHours(1), Ct);
        await WaitForOnlyInstanceAsync(app, "127.0.0.1");
        Assert.Equal("1", await http.GetStringAsync("http://cart", Ct));

        await kv.PutAsync("config/Shop/Limit", "no number", Ct);
        await Wait.UntilAsync(() => app.Configuration["Shop:Limit"] == "no number");
        await kv.PutAsync("config/Shop/Limit", "2", Ct);
        await Wait.UntilAsync(async () => await http.GetStringAsync("http://cart", Ct) == "2" ? null : "the reload");

        await using KvRegistration second =
            await kv.RegisterAsync("svc/cart", $"localhost:{port}", TimeSpan.FromHours(1), Ct);
        await first.DisposeAsync();
        await WaitForOnlyInstanceAsync(app, "localhost");
    }

    [Fact]
    public async Task Registration_ReturnsWhenItWasRemoved_AndExpiresWithoutHeartbeats()
    {
        await using KvTestCluster cluster = await KvTestCluster.StartAsync(storeCount: 1, cancellationToken: Ct);
        await using KvMirror carts = await cluster.Client.MirrorAsync("svc/cart/", cancellationToken: Ct);
        KvClient own = await KvClient.ConnectAsync(cluster.Seeds, Ct);
        await using KvRegistration me = await own.RegisterAsync("svc/cart", "a:80", TimeSpan.FromSeconds(1), Ct);

        ulong removed = (await cluster.Client.DeleteAsync("svc/cart/a:80", Ct)).Revision;
        await Wait.UntilAsync(() => carts.Rows.Values.Any(row => row.Revision > removed));

        await own.DisposeAsync();
        await Wait.UntilAsync(() => carts.Rows.Count == 0 && !me.IsRegistered);
    }

    /// <summary>A registration reaches the application through a watch, some time after its write.</summary>
    private static Task WaitForOnlyInstanceAsync(WebApplication app, string host) => Wait.UntilAsync(async () =>
    {
        ServiceEndpointSource cart =
            await app.Services.GetRequiredService<ServiceEndpointResolver>().GetEndpointsAsync("http://cart", Ct);
        return cart.Endpoints is [{ EndPoint: System.Net.DnsEndPoint only }] && only.Host == host ? null : host;
    });

    public sealed class Shop
    {
        public int Limit { get; set; }
    }
}
