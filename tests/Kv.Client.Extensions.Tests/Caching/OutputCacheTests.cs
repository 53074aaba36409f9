using Kv.Client.AspNetCore;
using Kv.Client.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.OutputCaching;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;

namespace Kv.Client.Extensions.Tests.Caching;

public sealed class OutputCacheTests
{
    private static CancellationToken Ct => TestContext.Current.CancellationToken;

    [Fact]
    public async Task TwoHosts_ShareResponses_AndEvictThemByTag()
    {
        await using var fake = new KvFake();
        await using WebApplication one = await StartAsync(fake.Client, "one");
        await using WebApplication two = await StartAsync(fake.Client, "two");
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        http.DefaultRequestHeaders.Host = "shop.test";

        Assert.Equal("one", await http.GetStringAsync(one.Urls.Single(), Ct));
        await Wait.UntilAsync(async () =>
            await fake.Client.ScanPrefixAsync("output-cache/e/", Ct).AnyAsync(Ct) ? null : "nothing is cached");
        Assert.Equal("one", await http.GetStringAsync(two.Urls.Single(), Ct));
        await one.Services.GetRequiredService<IOutputCacheStore>().EvictByTagAsync("names", Ct);
        Assert.Equal("two", await http.GetStringAsync(two.Urls.Single(), Ct));
    }

    [Fact]
    public async Task Entries_ExpireOnTime_AndLeaveNoKey()
    {
        var clock = new FakeTimeProvider();
        await using var fake = new KvFake(options => options.Clock = clock);
        var store = new KvOutputCacheStore(fake.Client);
        string longKey = new('k', 20_000);
        await store.SetAsync("short", [1], ["a"], TimeSpan.FromMinutes(1), Ct);
        await store.SetAsync(longKey, [2], ["a", "b"], TimeSpan.FromMinutes(10), Ct);
        await store.SetAsync("evicted", [3], ["a", "c"], TimeSpan.FromMinutes(10), Ct);
        await store.SetAsync("large", new byte[2 << 20], null, TimeSpan.FromMinutes(10), Ct);
        await store.EvictByTagAsync("c", Ct);
        await store.SetAsync("later", [4], ["c"], TimeSpan.FromMinutes(10), Ct);

        clock.Advance(TimeSpan.FromMinutes(9));

        Assert.Equal(
            [null, [2], null, null, [4]],
            await Task.WhenAll(((string[])["short", longKey, "evicted", "large", "later"])
                .Select(key => store.GetAsync(key, Ct).AsTask())));
        clock.Advance(TimeSpan.FromMinutes(11));
        Assert.Empty(await fake.Client.ScanAsync(Ct).ToListAsync(Ct));
    }

    private static async Task<WebApplication> StartAsync(IKvClient client, string name)
    {
        WebApplicationBuilder builder =
            WebApplication.CreateSlimBuilder(["--urls=http://127.0.0.1:0", "--Logging:LogLevel:Default=None"]);
        builder.Services.AddSingleton(client).AddKvOutputCache();
        WebApplication app = builder.Build();
        app.UseOutputCache();
        app.MapGet("/", () => name).CacheOutput(policy => policy.Tag("names").Expire(TimeSpan.FromHours(1)));
        await app.StartAsync(Ct);
        return app;
    }
}
