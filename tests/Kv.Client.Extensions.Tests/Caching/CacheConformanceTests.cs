using Kv.Client.Testing;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Caching.Memory;
using Microsoft.Extensions.Internal;
using Microsoft.Extensions.Time.Testing;

namespace Kv.Client.Extensions.Tests.Caching;

/// <summary>Each test runs against the framework's MemoryDistributedCache and against ours.</summary>
public sealed class CacheConformanceTests : IAsyncDisposable
{
    private readonly FakeTimeProvider _clock = new();
    private readonly KvFake _fake;
    private readonly KvDistributedCache _ours;
    private readonly MemoryDistributedCache _memory;

    public CacheConformanceTests()
    {
        _fake = new KvFake(options => options.Clock = _clock);
        _ours = new KvDistributedCache(_fake.Client, clock: _clock);
        _memory = new MemoryDistributedCache(
            Microsoft.Extensions.Options.Options.Create(
                new MemoryDistributedCacheOptions { Clock = new Clock(_clock) }));
    }

    private static CancellationToken Ct => TestContext.Current.CancellationToken;

    public ValueTask DisposeAsync() => _fake.DisposeAsync();

    [Theory]
    [InlineData(10, null, null, "9 18 27", "37")]
    [InlineData(10, null, null, "1", "11")]
    [InlineData(10, 25, null, "9 18 24", "25")]
    [InlineData(null, 20, 10, "9", "10")]
    [InlineData(null, 10, 20, "9", "10")]
    [InlineData(null, null, -5, "", "0")]
    public async Task Entry_ExpiresAtTheSameSecond(int? sliding, int? relative, int? absolute, string hits, string miss)
    {
        foreach (IDistributedCache cache in (IDistributedCache[])[_memory, _ours])
        {
            DateTimeOffset start = _clock.GetUtcNow();
            await cache.SetStringAsync("k", "older", Ct);
            await cache.SetStringAsync(
                "k",
                "v",
                new()
                {
                    SlidingExpiration = sliding * TimeSpan.FromSeconds(1),
                    AbsoluteExpirationRelativeToNow = relative * TimeSpan.FromSeconds(1),
                    AbsoluteExpiration = start + (absolute * TimeSpan.FromSeconds(1)),
                },
                Ct);
            foreach (string second in hits.Split(' ', StringSplitOptions.RemoveEmptyEntries).Append(miss))
            {
                _clock.SetUtcNow(start.AddSeconds(int.Parse(second, null)));
                Assert.False(second == miss && await _fake.Client.ExistsAsync("cache/k", Ct));
                Assert.Equal(second == miss ? null : "v", await cache.GetStringAsync("k", Ct));
            }
        }
    }

    [Fact]
    public async Task OddKeysAndTimes_AreKeptApart()
    {
        string[] keys = ["", "\0swept", "\ud800", "\ud801", new('k', 20_000), new('k', 20_001)];
        foreach (IDistributedCache cache in (IDistributedCache[])[_memory, _ours])
        {
            await cache.RefreshAsync("absent", Ct);
            await cache.RemoveAsync("absent", Ct);
            for (int i = 0; i < keys.Length; i++)
            {
                await cache.SetAsync(keys[i], new byte[i], new() { SlidingExpiration = TimeSpan.MaxValue }, Ct);
            }

            Assert.Equal(Enumerable.Range(0, keys.Length), keys.Select(key => cache.Get(key)!.Length));
        }
    }

    private sealed class Clock(TimeProvider time) : ISystemClock
    {
        public DateTimeOffset UtcNow => time.GetUtcNow();
    }
}
