using Kv.Client.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Kv.Client.Extensions.Tests.Caching;

[Collection(nameof(AloneCollection))]
public sealed class BlockingCallTests
{
    private static int PoolMinimum
    {
        get
        {
            ThreadPool.GetMinThreads(out int workers, out _);
            return workers;
        }
    }

    [Fact]
    public async Task CallsThatBlockPoolThreads_RaiseThePoolsMinimum_UntilTheyEnd()
    {
        const int Callers = 40;
        var clock = new FakeTimeProvider();
        await using var fake = new KvFake(options => options.Clock = clock) { IsSilent = true };
        await using var cache = new KvDistributedCache(fake.Client);
        int before = PoolMinimum;

        Task[] calls = [.. Enumerable.Range(0, Callers).Select(_ => Task.Run(() => cache.Get("k")))];

        await Wait.UntilAsync(() => PoolMinimum == before + Callers);
        await Assert.ThrowsAnyAsync<KvException>(() => clock.PassUntilAsync(Task.WhenAll(calls)));
        Assert.Equal(before, PoolMinimum);
    }

    /// <summary>Time passes with the calls, so the burst outlasts the cache's 2 s on a machine of any speed.</summary>
    [Long]
    [Fact]
    public async Task Burst_OnAHealthyCluster_Succeeds()
    {
        var clock = new FakeTimeProvider();
        await using var fake = new KvFake(options =>
        {
            options.Clock = clock;
            options.OperationTimeout = TimeSpan.FromMinutes(1);
            options.AttemptTimeout = TimeSpan.FromMinutes(1);
        });
        await using var cache = new KvDistributedCache(fake.Client);
        await cache.SetAsync("k", [1], new());

        byte[]?[] values = await Task.WhenAll(Enumerable.Range(0, 3_000).Select(_ => Task.Run(() =>
        {
            clock.Advance(TimeSpan.FromMilliseconds(3));
            return cache.Get("k");
        })));

        Assert.All(values, value => Assert.Equal([1], value));
    }
}
