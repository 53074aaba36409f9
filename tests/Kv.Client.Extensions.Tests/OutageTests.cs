using Kv.Client.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Kv.Client.Extensions.Tests;

/// <summary>Elections and transactions while the cluster is unavailable.</summary>
public sealed class OutageTests : IAsyncDisposable
{
    private readonly FakeTimeProvider _clock = new();
    private readonly KvFake _fake;
    private int _leading;

    public OutageTests() => _fake = new KvFake(options => options.Clock = _clock);

    private static CancellationToken Ct => TestContext.Current.CancellationToken;

    public ValueTask DisposeAsync() => _fake.DisposeAsync();

    [Fact]
    public async Task Leaders_WaitThroughAnOutage_AndOneLeadsAfterwards()
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(Ct);
        Task[] hosts = [.. Enumerable.Range(0, 2).Select(_ => _fake.Client.LeadAsync("leader", WorkAsync, stop.Token))];
        await PassTimeUntilAsync(() => Volatile.Read(ref _leading) == 1);

        _fake.IsSilent = true;
        DateTimeOffset end = _clock.GetUtcNow().AddMinutes(1);
        await PassTimeUntilAsync(() => _clock.GetUtcNow() > end && Volatile.Read(ref _leading) == 0);
        _fake.IsSilent = false;
        await PassTimeUntilAsync(() => Volatile.Read(ref _leading) == 1 || hosts.Any(host => host.IsCompleted));

        Assert.DoesNotContain(hosts, host => host.IsCompleted);
        await stop.CancelAsync();
        await PassTimeUntilAsync(() => hosts.All(host => host.IsCompleted));
        Assert.All(hosts, host => Assert.True(host.IsCanceled));
    }

    [Fact]
    public async Task Lock_ThrowsInAnOutage_UnlessAskedToWait_OrTheClientIsClosed()
    {
        _fake.IsUnreachable = true;
        Task waiting = _fake.Client.LockAsync("a", new KvLockOptions { WaitThroughOutages = true }, Ct).AsTask();
        for (int i = 0; i < 2; i++)
        {
            Task plain = _fake.Client.LockAsync("b", Ct).AsTask();
            await PassTimeUntilAsync(() => plain.IsCompleted);
            await Assert.ThrowsAsync<KvUnavailableException>(() => plain);
        }

        Assert.False(waiting.IsCompleted);
        await _fake.DisposeAsync();
        await Assert.ThrowsAsync<KvUnavailableException>(() => waiting);
    }

    [Fact]
    public async Task Transaction_ThatOnlyReads_IsNeverUndetermined()
    {
        Task reading = _fake.Client.TransactAsync(
            async tx =>
            {
                await tx.GetAsync("absent/1");
                await tx.GetAsync("absent/2");
                _fake.IsSilent = true;
            },
            Ct);
        await PassTimeUntilAsync(() => reading.IsCompleted);

        await Assert.ThrowsAsync<KvTimeoutException>(() => reading);
    }

    private async Task WorkAsync(KvLock leadership, CancellationToken leading)
    {
        Interlocked.Increment(ref _leading);
        try
        {
            while (true)
            {
                await _fake.Client.PutAsync("work", "done", CancellationToken.None);
                await Task.Delay(10, leading);
            }
        }
        finally
        {
            Interlocked.Decrement(ref _leading);
        }
    }

    private async Task PassTimeUntilAsync(Func<bool> holds)
    {
        while (!holds())
        {
            _clock.Advance(TimeSpan.FromMilliseconds(200));
            await Task.Delay(2, Ct);
        }
    }
}
