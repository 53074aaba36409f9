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
        var cache = new KvDistributedCache(fake.Client);
        int before = PoolMinimum;

        Task[] calls = [.. Enumerable.Range(0, Callers).Select(_ => Task.Run(() => cache.Get("k")))];

        await Wait.UntilAsync(() => PoolMinimum == before + Callers);
        await Assert.ThrowsAnyAsync<KvException>(() => clock.PassUntilAsync(Task.WhenAll(calls)));
        Assert.Equal(before, PoolMinimum);
    }

    [Long]
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task StarvedPool_IsNoOutage(bool isBlocking)
    {
        await using var fake = new KvFake(options => options.OperationTimeout = TimeSpan.FromMinutes(2));
        var cache = new KvDistributedCache(fake.Client, new() { FailFastAfter = TimeSpan.FromSeconds(1) });
        await cache.SetAsync("k", [1], new());

        byte[]? value = await Task.Factory.StartNew(ReadWhileStarved, TaskCreationOptions.LongRunning).Unwrap();

        Assert.Equal([1], value);

        Task<byte[]?> ReadWhileStarved()
        {
            Starve();
            return isBlocking ? Task.FromResult(cache.Get("k")) : cache.GetAsync("k");
        }
    }

    [Long]
    [Fact]
    public async Task Operation_ThatTimesOutWhileThePoolIsStarved_RunsAgain()
    {
        await using var fake = new KvFake(options => options.OperationTimeout = TimeSpan.FromSeconds(2));
        var breaker = new Core.OutageBreaker(fake.Client, "cache", "c");
        int runs = 0;

        await breaker.RunAsync("k", _ => ++runs == 1 ? TimeOutAsync() : Task.CompletedTask, CancellationToken.None);

        Assert.Equal((2, false), (runs, breaker.IsOpen));

        static async Task TimeOutAsync()
        {
            await Task.Factory.StartNew(() => Thread.Sleep(Starve()), TaskCreationOptions.LongRunning);
            throw new KvTimeoutException("timed out");
        }
    }

    /// <summary>Time passes with the calls, so the burst is long on a machine of any speed.</summary>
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
        var cache = new KvDistributedCache(fake.Client);
        await cache.SetAsync("k", [1], new());

        byte[]?[] values = await Task.WhenAll(Enumerable.Range(0, 3_000).Select(_ => Task.Run(() =>
        {
            clock.Advance(TimeSpan.FromMilliseconds(3));
            return cache.Get("k");
        })));

        Assert.All(values, value => Assert.Equal([1], value));
    }

    /// <summary>Blocks all threads of the pool, and returns for how many milliseconds.</summary>
    private static int Starve()
    {
        const int Ms = 3_000;
        long endMs = Environment.TickCount64 + Ms;
        for (int item = PoolMinimum + ThreadPool.ThreadCount + 1_000; item > 0; item--)
        {
            ThreadPool.QueueUserWorkItem(_ => Thread.Sleep((int)Math.Max(0, endMs - Environment.TickCount64)));
        }

        return Ms;
    }
}
