using Kv.Client.Testing;
using Kv.Recipes;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Caching.Hybrid;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;

namespace Kv.Client.Extensions.Tests.Caching;

/// <summary>
/// The clock stands still unless a test moves it, so a call that waits for the cluster never returns.
/// </summary>
public sealed class CacheOutageTests : IAsyncDisposable
{
    private static readonly KvCacheOptions Quick = new() { FailFastAfter = TimeSpan.FromSeconds(2) };

    private readonly FakeTimeProvider _clock = new();
    private readonly KvFake _fake;
    private readonly KvDistributedCache _cache;

    public CacheOutageTests()
    {
        _fake = NewFake(_clock);
        _cache = new KvDistributedCache(_fake.Client, Quick);
    }

    private static CancellationToken Ct => TestContext.Current.CancellationToken;

    public ValueTask DisposeAsync() => _fake.DisposeAsync();

    [Fact]
    public async Task AfterAReadWithoutAResponse_CallsFailAtOnce_UntilTheClusterIsBack()
    {
        await _cache.SetAsync("k", [1], new(), Ct);
        _fake.IsSilent = true;
        Task first = _cache.GetAsync("k", Ct);
        _clock.Advance(TimeSpan.FromSeconds(2));

        await Assert.ThrowsAsync<KvTimeoutException>(() => first);
        await Assert.ThrowsAsync<KvUnavailableException>(() => _cache.GetAsync("k", Ct));
        await Assert.ThrowsAsync<KvUnavailableException>(() => _cache.SetAsync("k", [2], new(), Ct));
        Assert.All<Action>(
            [() => _cache.Get("k"), () => _cache.Set("k", [2]), () => _cache.Refresh("k"), () => _cache.Remove("k")],
            call => Assert.Throws<KvUnavailableException>(call));

        _fake.IsSilent = false;
        await _clock.PassUntilAsync(Wait.UntilAsync(() => Record.Exception(() => _cache.Get("k")) is null));
        Assert.Equal([1], await _cache.GetAsync("k", Ct));
    }

    [Theory]
    [InlineData(null, 5)]
    [InlineData(10, 10)]
    [InlineData(30, 30)]
    public async Task Read_OutlastsAPause_OfAlmostTheTimeoutThatTheApplicationHasSet(int? configured, int seconds)
    {
        await using var fake = new KvFake(options =>
        {
            options.Clock = _clock;
            options.AttemptTimeout = TimeSpan.FromMilliseconds(10);
            if (configured is { } timeout)
            {
                options.OperationTimeout = TimeSpan.FromSeconds(timeout);
            }
        });
        var cache = new KvDistributedCache(fake.Client);
        await cache.SetAsync("k", [1], new(), Ct);
        fake.IsSilent = true;

        Task<byte[]?> reading = cache.GetAsync("k", Ct);
        _clock.Advance(TimeSpan.FromSeconds(seconds - 1));
        fake.IsSilent = false;
        for (int step = 0; step < 90 && !reading.IsCompleted; step++)
        {
            await Task.Delay(20, Ct);
            _clock.Advance(TimeSpan.FromMilliseconds(10));
        }

        Assert.Equal([1], await reading);
    }

    [Fact]
    public async Task AsynchronousWrites_OutlastAShortOutage()
    {
        await _cache.SetAsync("removed", [1], new(), Ct);
        _fake.IsSilent = true;
        Task setting = _cache.SetAsync("set", [2], new(), Ct);
        Task reading = _cache.GetAsync("removed", Ct);
        _clock.Advance(TimeSpan.FromSeconds(2));
        await Assert.ThrowsAsync<KvTimeoutException>(() => reading);
        Task removing = _cache.RemoveAsync("removed", Ct);

        _fake.IsSilent = false;
        await _clock.PassUntilAsync(Task.WhenAll(setting, removing));

        Assert.Equal("cache/set", (await _fake.Client.ScanPrefixAsync("", Ct).SingleAsync(Ct)).KeyText);
    }

    [Fact]
    public async Task SynchronousCalls_End_AlsoIfNoTimerFires()
    {
        // As in a host whose pool has no free thread.
        var clock = new ClockWithoutTimers(_clock);
        await using var fake = NewFake(clock);
        fake.IsSilent = true;
        var reader = new KvDistributedCache(fake.Client, Quick);
        var writer = new KvDistributedCache(fake.Client, Quick);

        await _clock.PassUntilAsync(Task.WhenAll(
            Task.Run(() => Assert.Throws<KvTimeoutException>(() => reader.Get("k")), Ct),
            Task.Run(() => Assert.Throws<KvUndeterminedException>(() => writer.Set("k", [1])), Ct)));

        Assert.Throws<KvUnavailableException>(() => reader.Get("k"));
    }

    [Fact]
    public async Task CancelledRead_LeavesTheCacheOn()
    {
        _fake.IsSilent = true;
        using var stop = new CancellationTokenSource();
        Task reading = _cache.GetAsync("k", stop.Token);
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => reading);

        Assert.False(_cache.GetAsync("k", Ct).IsCompleted);
    }

    [Fact]
    public async Task Recipes_InAnOutage_FallBackToTheirSource()
    {
        var services = new ServiceCollection();
        ProductPages.AddCache(services.AddSingleton<IKvClient>(_fake.Client));
        await using ServiceProvider provider = services.BuildServiceProvider();
        var pages = new ProductPages(provider.GetRequiredService<HybridCache>(), Task.FromResult);
        var prices = new PriceCache(provider.GetRequiredService<IDistributedCache>(), Task.FromResult);
        _fake.IsSilent = true;

        await _clock.PassUntilAsync(pages.GetAsync("first", Ct).AsTask());

        Assert.Equal("page", await pages.GetAsync("page", Ct));
        Assert.Equal("price", await prices.GetAsync("price", Ct));
    }

    private static KvFake NewFake(TimeProvider clock) =>
        new(options => (options.Clock, options.OperationTimeout) = (clock, TimeSpan.FromMinutes(10)));

    private sealed class ClockWithoutTimers(TimeProvider time) : TimeProvider
    {
        private readonly FakeTimeProvider _stopped = new();

        public override long TimestampFrequency => time.TimestampFrequency;

        public override long GetTimestamp() => time.GetTimestamp();

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            _stopped.CreateTimer(callback, state, dueTime, period);
    }
}
