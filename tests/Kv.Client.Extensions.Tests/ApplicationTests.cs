using System.Diagnostics.Metrics;
using Kv.Client.AspNetCore;
using Kv.Client.Services;
using Kv.Client.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.ServiceDiscovery;
using Microsoft.Extensions.Time.Testing;

namespace Kv.Client.Extensions.Tests;

/// <summary>Names in configuration and discovery, and what an application gets in an outage.</summary>
public sealed class ApplicationTests : IAsyncDisposable
{
    private readonly FakeTimeProvider _clock = new();
    private readonly KvFake _fake;

    public ApplicationTests() => _fake = new KvFake(options => options.Clock = _clock);

    private static CancellationToken Ct => TestContext.Current.CancellationToken;

    private KvClient Kv => _fake.Client;

    public ValueTask DisposeAsync() => _fake.DisposeAsync();

    [Theory]
    [InlineData("config/shop", "Hosts:0")]
    [InlineData("config/shop/", "Hosts:0")]
    [InlineData("config/shop-", "admin:Key")]
    public async Task Configuration_LeavesOutNeighboursAndFolders(string prefix, string expected)
    {
        await Kv.BatchAsync(new WriteBatch().Put("config/shop/Hosts/", "").Put("config/shop/Hosts/0", "a")
            .Put("config/shopcart/Key", "b").Put("config/shop-admin/Key", "c"));

        using var settings = (ConfigurationRoot)new ConfigurationBuilder().AddKv(Kv, prefix).Build();

        Assert.Equal([expected], settings.AsEnumerable().Where(one => one.Value is not null).Select(one => one.Key));
    }

    [Theory]
    [InlineData("OrderApi", "10.0.0.7:81", null)]
    [InlineData("_admin.cart", "cart_1:81", null)]
    [InlineData("bücher", "[::1]:81", null)]
    [InlineData("cart.v2", "a:81", "DNS")]
    [InlineData("my cart", "a:81", "host name")]
    [InlineData("42", "a:81", "host name")]
    [InlineData("cart", "0.0.0.0:81", "other machines")]
    public async Task Registration_IsFound_OrSaysWhyNot(string name, string address, string? whyNot)
    {
        await using KvRegistration me = await Kv.RegisterAsync("svc/" + name, address, TimeSpan.FromHours(1), Ct);
        await using var caller = new ServiceCaller(Kv);

        Assert.Equal(whyNot is null, me.WhyNotDiscoverable is null);
        Assert.Contains(whyNot ?? "", me.WhyNotDiscoverable ?? "");
        if (whyNot is null)
        {
            await caller.WaitForTargetAsync("http://" + name, address);
        }
    }

    [Fact]
    public async Task Discovery_WithRequestsDuringChanges_NeverHangs()
    {
        var caller = new ServiceCaller(Kv);
        var resolver = caller.Services.GetRequiredService<ServiceEndpointResolver>();
        Task changes = Task.Run(async () =>
        {
            for (int change = 0; change < 3_000; change++)
            {
                await Kv.PutAsync("svc/cart/a:1", $"{change}");
            }
        });

        await Task.WhenAll(Enumerable.Range(0, 4).Select(_ => Task.Run(async () =>
        {
            while (!changes.IsCompleted)
            {
                await resolver.GetEndpointsAsync("http://cart", Ct);
                await Task.Yield();
            }
        }))).WaitAsync(Ct);

        await changes;
        await caller.WaitForTargetAsync("http://cart", "a:1");
        await caller.DisposeAsync();
    }

    /// <summary>The client's clock stands still, so whatever waited for the cluster would wait forever.</summary>
    [Fact]
    public async Task Discovery_InAnOutage_KnowsUnusedServices_AndPassesOtherNamesOn()
    {
        await Kv.BatchAsync(new WriteBatch().Put("svc/cart/a:1", "").Put("svc/unused/b:2", ""));
        await using var caller = new ServiceCaller(Kv);
        await caller.WaitForTargetAsync("http://cart", "a:1");

        _fake.IsSilent = true;

        Assert.Equal("b:2", await caller.TargetOfAsync("http://unused"));
        Assert.Equal("database", await caller.TargetOfAsync("http://database"));
        var named = await caller.Services.GetRequiredService<ServiceEndpointResolver>()
            .GetEndpointsAsync("http://_admin.cart", Ct);
        Assert.DoesNotContain(named.Endpoints, one => $"{one}".Contains("a:1"));
    }

    [Fact]
    public async Task OutputCache_InAnOutage_MissesAtOnce_AndIsDegradedUntilItIsBack()
    {
        long degraded = 0;
        using var metrics = new MeterListener();
        metrics.InstrumentPublished = (one, listener) => listener.EnableMeasurementEvents(one);
        metrics.SetMeasurementEventCallback<long>((one, value, tags, _) => Interlocked.Add(
            ref degraded, one.Name == "kv.client.degraded" && tags[0].Value is "output cache" ? value : 0));
        metrics.Start();
        var cache = new KvOutputCacheStore(Kv);
        await cache.SetAsync("page", [1], tags: null, TimeSpan.FromDays(1), Ct);

        _fake.IsSilent = true;
        ValueTask<byte[]?> first = cache.GetAsync("page", Ct);
        _clock.Advance(TimeSpan.FromSeconds(2));

        Assert.Null(await first);
        Assert.Null(await cache.GetAsync("page", Ct));
        await cache.SetAsync("other", [2], tags: null, TimeSpan.FromDays(1), Ct);
        Assert.Equal(1, Interlocked.Read(ref degraded));

        _fake.IsSilent = false;
        await Wait.UntilAsync(() =>
        {
            _clock.Advance(TimeSpan.FromMilliseconds(200));
            return Interlocked.Read(ref degraded) == 0;
        });
        Assert.Equal([1], await cache.GetAsync("page", Ct));
    }

    [Fact]
    public async Task HealthCheck_NamesAMirrorThatHasStopped_UntilItIsDisposed()
    {
        var check = new KvHealthCheck(Kv.WithPrefix("app/"));
        KvMirror mirror = await Kv.MirrorAsync("price/", bytesMax: 10, Ct);
        await Kv.PutAsync("price/7", "9.50");
        await Assert.ThrowsAsync<KvException>(() => mirror.Completion);

        HealthCheckResult health = await check.CheckHealthAsync(new(), Ct);
        await mirror.DisposeAsync();

        Assert.Equal(HealthStatus.Degraded, health.Status);
        Assert.Matches("mirror .*price/.*bytesMax", health.Description);
        Assert.Equal(HealthStatus.Healthy, (await check.CheckHealthAsync(new(), Ct)).Status);
    }

    [Theory]
    [InlineData("is rejected")]
    [InlineData("ends")]
    public async Task LockWaiter_Polls_WhenItsWatchFails(string watch)
    {
        var client = new WithoutWatch(Kv, watch);
        KvLock first = await Kv.LockAsync("job", Ct);
        Task<KvLock> waiting = client.LockAsync("job", Ct).AsTask();
        await Wait.UntilAsync(() => client.WatchCount > 0);

        await first.DisposeAsync();

        Assert.True((await waiting).IsHeld);
        Assert.Equal(1, client.WatchCount);
    }

    [Fact]
    public async Task FairWaiter_WhosePredecessorGivesUp_FindsAnotherCallerWhoBeganTheQueue()
    {
        string first = "job" + Core.LockProtocol.TicketAfter(last: 0, _clock, lot: 1);
        _clock.Advance(TimeSpan.FromMilliseconds(1_234));
        string second = "job" + Core.LockProtocol.TicketAfter(last: 0, _clock, lot: 2);
        await Kv.BatchAsync(new WriteBatch().Put(first, "").Put(second, ""));
        var queue = new Core.LockQueue(Kv, "job", KvLockOptions.Default, onResponse: null);
        await queue.FindBeforeAsync(ticket: null, Ct);
        await using KvLock? own = await queue.JoinAsync(Ct);
        await queue.FindBeforeAsync(own, Ct);

        await Kv.DeleteAsync(second);

        Assert.Equal(System.Text.Encoding.UTF8.GetBytes(first), await queue.FindBeforeAsync(own, Ct));
    }

    private sealed class WithoutWatch(IKvClient inner, string watch) : DelegatingKvClient(inner)
    {
        public int WatchCount { get; private set; }

        public override IAsyncEnumerable<KvChanges> WatchAsync(
            KvRange range, KvWatchOptions? options = null, CancellationToken cancellationToken = default)
        {
            WatchCount++;
            return watch == "ends"
                ? AsyncEnumerable.Repeat(new KvChanges([new KvChange { Key = range.Start }]), 1)
                : throw new KvUnavailableException("the store has too many watches");
        }
    }
}
