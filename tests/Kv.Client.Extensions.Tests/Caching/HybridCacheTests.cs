using Kv.Client.Testing;
using Kv.Recipes;
using Microsoft.Extensions.Caching.Hybrid;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;

namespace Kv.Client.Extensions.Tests.Caching;

public sealed class HybridCacheTests : IAsyncDisposable
{
    private readonly FakeTimeProvider _clock = new(DateTimeOffset.UtcNow);
    private readonly KvFake _fake;

    public HybridCacheTests() => _fake = new KvFake(options => options.Clock = _clock);

    public ValueTask DisposeAsync() => _fake.DisposeAsync();

    [Fact]
    public async Task Entry_IsSharedThroughTheCluster_UntilItIsRemovedOrExpires()
    {
        await using ServiceProvider writer = NewInstance();
        HybridCache cache = writer.GetRequiredService<HybridCache>();
        foreach (string key in new[] { "kept", "removed" })
        {
            await cache.SetAsync(key, new Product(key, "cached", 1m));
        }

        await cache.RemoveAsync("removed");

        Assert.Equal("cached", await ReadAsync("kept"));
        Assert.Equal("computed", await ReadAsync("removed"));
        _clock.Advance(TimeSpan.FromMinutes(11));
        Assert.Equal("computed", await ReadAsync("kept"));
    }

    [Fact]
    public async Task RemovedTag_HidesItsEntries_FromAnInstanceThatHasNotReadIt()
    {
        await using ServiceProvider writer = NewInstance();
        HybridCache cache = writer.GetRequiredService<HybridCache>();
        await cache.SetAsync("apple", new Product("apple", "cached", 1m), tags: ["fruit"]);
        Assert.Equal("cached", await ReadAsync("apple", "fruit"));
        _clock.Advance(TimeSpan.FromSeconds(1));

        await cache.RemoveByTagAsync("fruit");

        Assert.Equal("computed", await ReadAsync("apple", "fruit"));
    }

    /// <summary>Reads on a new instance, whose local cache is empty.</summary>
    private async Task<string> ReadAsync(string key, params string[] tags)
    {
        await using ServiceProvider reader = NewInstance();
        Product product = await reader.GetRequiredService<HybridCache>().GetOrCreateAsync(
            key, _ => ValueTask.FromResult(new Product(key, "computed", 1m)), tags: tags);
        return product.Name;
    }

    private ServiceProvider NewInstance()
    {
        var services = new ServiceCollection();
        services.AddSingleton<IKvClient>(_fake.Client).AddSingleton<TimeProvider>(_clock);
        ProductPages.AddCache(services);
        return services.BuildServiceProvider();
    }
}
