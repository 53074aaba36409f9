using System.Reflection;
using System.Text;

namespace Kv.Client.Tests;

/// <summary>
/// Locks over a store in a few lines, in time that moves only when told to. Elsewhere locks were lost by one renewal
/// that failed, went by wall clocks, and kept their own holder out when an answer was lost.
/// </summary>
public sealed class LockTests
{
    private static readonly TimeSpan Ttl = TimeSpan.FromSeconds(10);

    private readonly LockStore _store;
    private readonly IKvClient _client;
    private readonly KvLockOptions _options;

    public LockTests()
    {
        _client = DispatchProxy.Create<IKvClient, LockStore>();
        _store = (LockStore)_client;
        _options = new KvLockOptions { TimeToLive = Ttl, Owner = "one", Clock = _store.Clock };
    }

    private static CancellationToken Ct => TestContext.Current.CancellationToken;

    [Fact]
    public async Task WhoWaits_HasTheLockAtOnceWhenItIsFree_WithAHigherToken()
    {
        KvLock first = await _client.LockAsync("l", _options, Ct);
        Assert.True(first.IsHeld);
        Assert.Null(await _client.TryLockAsync("l", _options, Ct));
        Assert.Equal("one", await _client.LockOwnerAsync("l", Ct));
        Task<KvLock> waiting = _client.LockAsync("l", _options with { Owner = "two" }, Ct).AsTask();
        await _store.Clock.AdvanceAsync(TimeSpan.FromSeconds(30));
        Assert.False(waiting.IsCompleted);

        await first.DisposeAsync();
        await _store.Clock.FinishAsync(waiting);
        KvLock second = await waiting;
        Assert.True(second.Token > first.Token);
        Assert.Equal("two", await _client.LockOwnerAsync("l", Ct));
        Assert.False(first.IsHeld);
        Assert.False(first.Lost.IsCancellationRequested);
        await second.DisposeAsync();
        Assert.Null(await _client.LockOwnerAsync("l", Ct));
    }

    [Fact]
    public async Task RenewalsThatFail_AreTriedAgain_AndTheLockStays()
    {
        await using KvLock held = await _client.LockAsync("l", _options, Ct);
        for (int i = 0; i < 5; i++)
        {
            _store.IsDown = true;
            await _store.Clock.AdvanceAsync(Ttl * 0.8);
            _store.IsDown = false;
            await _store.Clock.AdvanceAsync(Ttl * 0.1);
            Assert.True(held.IsHeld);
        }
    }

    /// <summary>Counted from when the last renewal was sent, not from when it was answered.</summary>
    [Fact]
    public async Task HolderWhoIsCutOff_KnowsThatItIsLost_BeforeTheStoreLetsOthersIn()
    {
        await using KvLock held = await _client.LockAsync("l", _options, Ct);
        _store.AnswerAfter = Ttl * 0.5;
        await _store.Clock.AdvanceAsync(Ttl);
        Assert.True(held.IsHeld);
        _store.IsDown = true;
        while (!held.Lost.IsCancellationRequested)
        {
            Assert.True(_store.Holds("l"));
            await _store.Clock.AdvanceAsync(TimeSpan.FromMilliseconds(50));
        }

        Assert.True(_store.Holds("l"));
        Assert.False(held.IsHeld);
        await _store.Clock.AdvanceAsync(Ttl);
        Assert.False(_store.Holds("l"));
    }

    [Fact]
    public async Task WallClockThatIsSet_ChangesNothing()
    {
        await using KvLock held = await _client.LockAsync("l", _options, Ct);
        _store.Clock.WallOffset = TimeSpan.FromDays(1);
        await _store.Clock.AdvanceAsync(Ttl * 2);
        Assert.True(held.IsHeld);
        _store.Clock.WallOffset = TimeSpan.FromDays(-1);
        await _store.Clock.AdvanceAsync(Ttl * 2);
        Assert.True(held.IsHeld);
    }

    [Fact]
    public async Task AnswerThatWasLost_KeepsNobodyOutOfItsOwnLock()
    {
        _store.LosesAnswers = 1;
        await using (KvLock held = await _client.LockAsync("l", _options, Ct))
        {
            Assert.True(held.IsHeld);
        }

        // Nobody could be asked what became of it: then it is given up.
        _store.LosesAnswers = 2;
        await Assert.ThrowsAsync<KvUndeterminedException>(async () => await _client.LockAsync("l", _options, Ct));
        Assert.False(_store.Holds("l"));
    }

    [Fact]
    public async Task LockEndedByHand_IsLostAtTheNextRenewal()
    {
        await using KvLock held = await _client.LockAsync("l", _options, Ct);
        _store.Remove("l");
        await _store.Clock.AdvanceAsync(Ttl * 0.4);
        Assert.True(held.Lost.IsCancellationRequested);
    }

    [Fact]
    public async Task Leader_LeadsAgainAfterItWasLost_UntilItReturns()
    {
        int turns = 0;
        Task leading = _client.LeadAsync("l", _options, async (leadership, token) =>
        {
            if (++turns < 3)
            {
                _store.Remove("l");
                await Task.Delay(Timeout.InfiniteTimeSpan, token);
            }
        }, Ct);
        await _store.Clock.FinishAsync(leading);
        Assert.Equal(3, turns);
        Assert.False(_store.Holds("l"));
    }

    /// <summary>What locks need of a cluster. Each lock lives for <see cref="Ttl"/>.</summary>
    public class LockStore : DispatchProxy
    {
        private readonly Dictionary<string, (byte[] Value, ulong Revision, long Until)> _rows = [];
        private ulong _revision;

        public TimerClock Clock { get; } = new();

        public bool IsDown { get; set; }

        public int LosesAnswers { get; set; }

        public TimeSpan AnswerAfter { get; set; }

        public bool Holds(string key) => _rows.TryGetValue(key, out var row) && row.Until > Clock.GetTimestamp();

        public void Remove(string key) => _rows.Remove(key);

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args)
        {
            if (targetMethod!.Name is nameof(IKvClient.ScanAsync) or nameof(IKvClient.WatchAsync))
            {
                throw new KvAccessDeniedException("the grant covers only the lock's key");
            }

            string key = Encoding.UTF8.GetString(((KvBytes)args![0]!).Span);
            ValueWithRevision? held =
                Holds(key) ? new ValueWithRevision(_rows[key].Value, _rows[key].Revision) : null;
            switch (targetMethod.Name)
            {
                case nameof(IKvClient.ExistsAsync):
                    return Boxed(Answer(held is not null));
                case nameof(IKvClient.GetWithRevisionAsync):
                    return Boxed(Answer(held));
                default:
                    break;
            }

            if (IsDown)
            {
                return Boxed(ValueTask.FromException<ConditionalReceipt>(new KvUndeterminedException("it is down")));
            }

            bool puts = targetMethod.Name == nameof(IKvClient.PutIfAbsentAsync);
            bool applies = puts ? held is null : held is { } old && Expects((KvExpectation)args[1]!, old);
            if (applies && targetMethod.Name == nameof(IKvClient.CompareAndDeleteAsync))
            {
                _rows.Remove(key);
            }
            else if (applies)
            {
                _rows[key] = (
                    puts ? ((KvBytes)args[1]!).ToArray() : _rows[key].Value,
                    puts ? ++_revision : _rows[key].Revision,
                    Clock.GetTimestamp() + Ttl.Ticks);
            }

            return Boxed(Answer(new ConditionalReceipt
            {
                Applied = applies,
                Revision = puts ? _revision : 0,
                RegionId = 1,
                Current = applies ? null : held,
            }));
        }

        private static object Boxed<T>(ValueTask<T> answer) => answer;

        private static bool Expects(KvExpectation expected, ValueWithRevision held) =>
            expected == KvExpectation.Revision(held.Revision) || expected == KvExpectation.Value(held.Value);

        private async ValueTask<T> Answer<T>(T answer)
        {
            if (AnswerAfter > TimeSpan.Zero)
            {
                await Task.Delay(AnswerAfter, Clock);
            }

            return LosesAnswers-- > 0 ? throw new KvUndeterminedException("the answer was lost") : answer;
        }
    }

    /// <summary>Moves only when told to, and then runs what is due.</summary>
    public sealed class TimerClock : TimeProvider
    {
        private readonly List<ManualTimer> _timers = [];
        private long _ticks = TimeSpan.TicksPerDay;

        public TimeSpan WallOffset { get; set; }

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => Volatile.Read(ref _ticks);

        public override DateTimeOffset GetUtcNow() => DateTimeOffset.UnixEpoch.AddTicks(_ticks) + WallOffset;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            var timer = new ManualTimer(this, callback, state);
            timer.Change(dueTime, period);
            lock (_timers)
            {
                _timers.Add(timer);
            }

            return timer;
        }

        /// <summary>Moves until the task has ended.</summary>
        public async Task FinishAsync(Task task)
        {
            while (!task.IsCompleted)
            {
                await AdvanceAsync(TimeSpan.FromMilliseconds(10));
                await Task.Delay(1, Ct);
            }

            await task;
        }

        /// <summary>In small steps, each followed by whatever it has set off.</summary>
        public async Task AdvanceAsync(TimeSpan time)
        {
            for (long end = _ticks + time.Ticks; _ticks < end;)
            {
                Volatile.Write(ref _ticks, Math.Min(end, _ticks + (50 * TimeSpan.TicksPerMillisecond)));
                ManualTimer[] all;
                lock (_timers)
                {
                    all = [.. _timers];
                }

                // Without a context, what awaits a timer runs before this goes on.
                SynchronizationContext? context = SynchronizationContext.Current;
                SynchronizationContext.SetSynchronizationContext(null);
                foreach (ManualTimer timer in all)
                {
                    timer.MaybeFire();
                }

                SynchronizationContext.SetSynchronizationContext(context);

                for (int i = 0; i < 20; i++)
                {
                    await Task.Yield();
                }
            }
        }

        private sealed class ManualTimer(TimerClock clock, TimerCallback callback, object? state) : ITimer
        {
            private long _due = long.MaxValue;

            public bool Change(TimeSpan dueTime, TimeSpan period)
            {
                Volatile.Write(
                    ref _due,
                    dueTime == Timeout.InfiniteTimeSpan ? long.MaxValue : clock.GetTimestamp() + dueTime.Ticks);
                return true;
            }

            public void MaybeFire()
            {
                if (Volatile.Read(ref _due) <= clock.GetTimestamp())
                {
                    Volatile.Write(ref _due, long.MaxValue);
                    callback(state);
                }
            }

            public void Dispose()
            {
                lock (clock._timers)
                {
                    clock._timers.Remove(this);
                }
            }

            public ValueTask DisposeAsync()
            {
                Dispose();
                return ValueTask.CompletedTask;
            }
        }
    }
}
