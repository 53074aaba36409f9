using System.Reflection;
using Kv.Client.Core;
using Kv.Client.Queues;
using Kv.Os;
using PausingClock = Kv.Client.Tests.ClockOrderTests.PausingClock;

namespace Kv.Client.Tests;

/// <summary>A sleep is a jump of the running clock alone: timers and the other clock stand still.</summary>
public sealed class SleepingHolderTests
{
    private static readonly TimeSpan Ttl = TimeSpan.FromSeconds(100);

    private readonly IKvClient _client = DispatchProxy.Create<IKvClient, ClockOrderTests.SlowStore>();
    private readonly PausingClock _running = new();
    private readonly PausingClock _awake = new();
    private readonly HolderClock _clock;

    public SleepingHolderTests() => _clock = new HolderClock(_running, _awake);

    [Fact]
    public async Task Lock_AfterALongSleep_IsLostAtOnce()
    {
        await using KvLock held = await _client.LockAsync("l", new KvLockOptions { TimeToLive = Ttl, Clock = _clock });

        _running.Seconds += 100;
        Assert.False(held.IsHeld);
        PassTo(1);

        Assert.True(held.Lost.IsCancellationRequested);
    }

    [Fact]
    public async Task Claim_AfterAShortSleep_IsLostAtItsTime()
    {
        using var claim = new JobClaim(new KvQueue(_client, "q") { Clock = _clock }, "k"u8.ToArray(), default, Ttl);
        await claim.TryTakeAsync(revision: 1);

        _running.Seconds += 90;
        PassTo(4);
        Assert.False(claim.Lost.IsCancellationRequested);
        PassTo(5);

        Assert.True(claim.Lost.IsCancellationRequested);
    }

    [Fact]
    public void Timer_FiresOnce_AndNotAfterItWasStopped()
    {
        int count = 0;
        using ITimer kept = _clock.CreateTimer(_ => count++, null, Ttl, Timeout.InfiniteTimeSpan);
        using ITimer stopped = _clock.CreateTimer(_ => count++, null, Ttl, Timeout.InfiniteTimeSpan);
        using ITimer later = _clock.CreateTimer(_ => count++, null, 9 * Ttl, Timeout.InfiniteTimeSpan);
        stopped.Change(Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);

        for (int second = 1; second <= 3; second++)
        {
            _running.Seconds += 200;
            PassTo(second);
        }

        Assert.Equal(1, count);
    }

    [Fact]
    public void SystemClock_IsReplacedByThatOfTheStores()
    {
        long before = BootTimeProvider.Instance.GetTimestamp();
        TimeProvider clock = Assert.IsType<HolderClock>(HolderClock.Of(TimeProvider.System));

        Assert.InRange(clock.GetTimestamp(), before, BootTimeProvider.Instance.GetTimestamp());
    }

    /// <summary>The second round fires the timers that the first has found overdue.</summary>
    private void PassTo(long awakeSeconds)
    {
        _running.Seconds += awakeSeconds - _awake.Seconds;
        _awake.FireAt(awakeSeconds);
        _awake.FireAt(awakeSeconds);
    }
}
