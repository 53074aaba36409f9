using Kv.Client.Testing;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;

namespace Kv.Client.Extensions.Tests;

/// <summary>Entries live as long as they were promised to, and no longer.</summary>
public sealed class KvDistributedCacheTests : IAsyncDisposable
{
    /// <summary>Its clock stands still, so that a busy machine does not look like an outage.</summary>
    private readonly KvFake _fake = new(options => options.Clock = new FakeTimeProvider());
    private readonly MovedClock _clock = new();
    private readonly KvDistributedCache _cache;

    public KvDistributedCacheTests() => _cache = new KvDistributedCache(_fake.Client, clock: _clock);

    private static CancellationToken Ct => TestContext.Current.CancellationToken;

    public ValueTask DisposeAsync() => _fake.DisposeAsync();

    [Fact]
    public async Task Absolute_EndsOnTime_HoweverOftenItIsUsed()
    {
        await _cache.SetAsync("k", [1, 2], new() { AbsoluteExpirationRelativeToNow = TimeSpan.FromMinutes(10) }, Ct);

        _clock.Minutes = 9;
        Assert.Equal([1, 2], await _cache.GetAsync("k", Ct));
        _clock.Minutes = 10;
        Assert.Null(await _cache.GetAsync("k", Ct));
        Assert.False(await _fake.Client.ExistsAsync("cache/k", Ct));
    }

    [Fact]
    public async Task Sliding_LivesFromUseToUse()
    {
        await _cache.SetAsync("k", [], new() { SlidingExpiration = TimeSpan.FromMinutes(8) }, Ct);
        foreach (int minute in (int[])[1, 8, 15, 22])
        {
            _clock.Minutes = minute;
            Assert.Empty((await _cache.GetAsync("k", Ct))!);
        }

        _clock.Minutes = 30;
        Assert.Null(await _cache.GetAsync("k", Ct));
    }

    [Fact]
    public async Task Sliding_NeverPassesTheAbsoluteEnd()
    {
        await _cache.SetAsync(
            "k",
            [1],
            new()
            {
                SlidingExpiration = TimeSpan.FromMinutes(8),
                AbsoluteExpirationRelativeToNow = TimeSpan.FromMinutes(12),
            },
            Ct);

        _clock.Minutes = 7;
        await _cache.RefreshAsync("k", Ct);
        _clock.Minutes = 11;
        Assert.NotNull(await _cache.GetAsync("k", Ct));
        _clock.Minutes = 12;
        Assert.Null(await _cache.GetAsync("k", Ct));
    }

    [Fact]
    public async Task EntriesOf020_WithoutATtl_AreRead_AndDeletedByAReadAfterTheirEnd()
    {
        // Version, absolute end, sliding time and end, in ticks; then the value.
        byte[] end = BitConverter.GetBytes(_clock.GetUtcNow().AddMinutes(10).UtcTicks);
        await _fake.Client.PutAsync("cache/old", (byte[])[1, .. end, .. new byte[8], .. end, 42], Ct);
        Assert.Equal([42], await _cache.GetAsync("old", Ct));

        _clock.Minutes = 31;
        await _cache.SetAsync("new", [1], new(), Ct);

        Assert.Null(await _cache.GetAsync("old", Ct));
        Assert.False(await _fake.Client.ExistsAsync("cache/old", Ct));
        Assert.NotNull((await _fake.Client.GetWithRevisionAsync("cache/new", Ct))?.TimeToLive);
    }

    [Fact]
    public void SynchronousCalls_AndRegistration_Work()
    {
        var services = new ServiceCollection();
        services.AddSingleton<IKvClient>(_fake.Client);
        services.AddDistributedMemoryCache();
        services.AddKvDistributedCache(options => options.Prefix = "sessions/");
        using ServiceProvider provider = services.BuildServiceProvider();
        var cache = provider.GetRequiredService<IDistributedCache>();

        cache.SetString("k", "v");
        cache.Refresh("k");
        Assert.Equal("v", cache.GetString("k"));
        Assert.IsType<KvDistributedCache>(cache);
        cache.Remove("k");
        Assert.Null(cache.Get("k"));
    }

    private sealed class MovedClock : TimeProvider
    {
        public int Minutes { get; set; }

        public override DateTimeOffset GetUtcNow() => DateTimeOffset.UnixEpoch.AddYears(50).AddMinutes(Minutes);
    }
}
