using System.Reflection;
using Kv.Client.Core;
using Kv.Client.Queues;

namespace Kv.Client.Tests;

/// <summary>
/// The order of the clock readings that locks and claims rest on. A pause is a jump of the clock in which no timer
/// fires.
/// </summary>
public sealed class ClockOrderTests
{
    private static readonly TimeSpan Ttl = TimeSpan.FromSeconds(100);

    private readonly IKvClient _client = DispatchProxy.Create<IKvClient, SlowStore>();
    private readonly SlowStore _store;
    private readonly PausingClock _clock;
    private readonly KvLockOptions _options;
    private readonly KvQueue _queue;

    public ClockOrderTests()
    {
        _store = (SlowStore)_client;
        _clock = _store.Clock;
        _options = new KvLockOptions { TimeToLive = Ttl, Clock = _clock };
        _queue = new KvQueue(_client, "q") { Clock = _clock };
    }

    private static CancellationToken Ct => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Lock_CountsFromBeforeItsPut()
    {
        await using KvLock held = await LockAsync(20);

        Assert.Equal(75, held.TimeLeft.TotalSeconds);
    }

    [Fact]
    public async Task Lock_AfterASlowPut_CountsFromBeforeItsTouch()
    {
        await using KvLock held = await LockAsync(60, 20);

        Assert.Equal(75, held.TimeLeft.TotalSeconds);
    }

    [Fact]
    public async Task Lock_CountsFromBeforeItsRenewal()
    {
        await using KvLock held = await LockAsync(0, 20);

        _clock.FireAt(40);

        Assert.Equal(75, held.TimeLeft.TotalSeconds);
    }

    [Fact]
    public async Task Lock_IsLostWithoutItsTimer()
    {
        await using KvLock held = await LockAsync();

        _clock.Seconds = 95;

        Assert.False(held.IsHeld);
        Assert.NotNull(held.LostReason);
    }

    [Fact]
    public async Task Lock_WhoseKeyIsGone_IsLostWithoutItsTimer()
    {
        await using KvLock held = await LockAsync();
        _store.Applies = false;

        _clock.FireAt(40);

        Assert.False(held.IsHeld);
    }

    [Fact]
    public async Task Lock_ThatArrivesExpired_IsCanceledAlready()
    {
        await using KvLock held = await LockAsync(60, 100);

        Assert.True(held.Lost.IsCancellationRequested);
    }

    [Fact]
    public async Task Lock_PausedBeforeItSetsItsTimer_IsCanceledOnTime()
    {
        await using KvLock held = await LockAsync();
        _clock.SecondsBeforeNextTimer = 20;
        _clock.FireAt(40);

        _clock.FireAt(40 + 95);

        Assert.True(held.Lost.IsCancellationRequested);
    }

    [Fact]
    public async Task Leader_DoesNotStartWithAnExpiredLock()
    {
        _store.ResponseSeconds = new([60, 100]);
        List<bool> turns = [];

        await _client.LeadAsync("l", _options, (held, _) =>
        {
            turns.Add(held.IsHeld);
            return Task.CompletedTask;
        }, Ct);

        Assert.Equal([true], turns);
    }

    [Fact]
    public async Task Leader_ThatReturnsAfterItsTtl_LeadsAgain()
    {
        int turns = 0;

        await _client.LeadAsync("l", _options, (_, _) =>
        {
            turns++;
            _clock.Seconds = 100;
            return Task.CompletedTask;
        }, Ct);

        Assert.Equal(2, turns);
    }

    [Fact]
    public async Task Leader_ThatReleasesItsLock_LeadsOnce()
    {
        await _client.LeadAsync("l", _options, async (held, _) =>
        {
            Assert.Equal(0, _clock.Seconds);
            await held.DisposeAsync();
            _clock.Seconds = 100;
        }, Ct);
    }

    [Fact]
    public async Task Claim_CountsFromBeforeItsWrite()
    {
        using var claim = new JobClaim(_queue, new byte[1], new byte[1], Ttl);
        _store.ResponseSeconds = new([20]);

        await claim.TryTakeAsync(revision: 1);

        Assert.Equal(75, claim.TimeLeft.TotalSeconds);
    }

    [Fact]
    public async Task Claim_PausedBeforeItSetsItsTimer_IsCanceledOnTime()
    {
        using var claim = new JobClaim(_queue, new byte[1], new byte[1], Ttl);
        _clock.SecondsBeforeNextTimer = 20;
        await claim.TryTakeAsync(revision: 1);

        _clock.FireAt(95);

        Assert.True(claim.Lost.IsCancellationRequested);
    }

    [Fact]
    public async Task Claim_ThatArrivesExpired_StartsNoHandler()
    {
        using var writes = new BackgroundWork(_client, "queue worker", "q");
        var runner = new JobRunner(
            _queue, (_, _) => Task.CompletedTask, new KvWorkerOptions { ClaimTimeToLive = Ttl }, writes, log: null, Ct);
        KeyValueEntry row = RowOf(new JobRecord());
        var job = new OfferedJob(row, _queue.Keys.Parse(row.Key.Span)!.Value, new JobRecord());
        _store.ResponseSeconds = new([100]);
        using var waiting = new WaitingJobs(writes);
        using var place = new JobPlace(waiting);

        Assert.Equal(JobOutcome.Released, await runner.RunAsync(job, place, isAlone: false));
    }

    [Fact]
    public void Claim_OfAnotherWorker_CountsFromAfterTheScan()
    {
        var board = new JobBoard(_queue.Keys, new KvWorkerOptions(), _clock);
        var page = new KvPage([RowOf(new JobRecord { Claim = "a", ClaimMs = 100_000 })], null);
        while (board.BeginScan(isWatched: true) != 0)
        {
            // The job is in the first lane.
        }

        foreach (long seconds in new[] { 20, 119, 120 })
        {
            _clock.Seconds = seconds;
            board.OnPage(0, page);
            Assert.Equal(seconds == 120, board.Take() is not null);
        }
    }

    private KeyValueEntry RowOf(JobRecord record) =>
        new(TextBytes.Of(_queue.Keys.Ready(new string('0', 32)), "key"), record.ToBytes(), Revision: 1);

    private ValueTask<KvLock> LockAsync(params long[] responseSeconds)
    {
        _store.ResponseSeconds = new(responseSeconds);
        return _client.LockAsync("l", _options, Ct);
    }

    /// <summary>Responds to each write after the next of <see cref="ResponseSeconds"/>, and stores nothing.</summary>
    public class SlowStore : DispatchProxy
    {
        internal PausingClock Clock { get; } = new();

        internal Queue<long> ResponseSeconds { get; set; } = [];

        internal bool Applies { get; set; } = true;

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args)
        {
            if (targetMethod!.Name == nameof(IKvClient.ScanAsync))
            {
                throw new KvAccessDeniedException("the grant covers only the lock's key");
            }

            Clock.Seconds += ResponseSeconds.TryDequeue(out long seconds) ? seconds : 0;
            var receipt = new ConditionalReceipt { Applied = Applies, Revision = 1, RegionId = 1 };
            return targetMethod.Name == nameof(IKvClient.TransactAsync)
                ? Task.FromResult(Applies)
                : new ValueTask<ConditionalReceipt>(receipt);
        }
    }

    internal sealed class PausingClock : TimeProvider
    {
        private readonly List<ManualTimer> _timers = [];

        public long Seconds { get; set; }

        /// <summary>The next thread that sets a timer is first paused for so long.</summary>
        public long SecondsBeforeNextTimer { get; set; }

        public override long TimestampFrequency => 1;

        public override long GetTimestamp() => Seconds;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            var timer = new ManualTimer(this, () => callback(state));
            timer.Change(dueTime, period);
            _timers.Add(timer);
            return timer;
        }

        /// <summary>Fires the timers that are due at this time, oldest first, but none that those set.</summary>
        public void FireAt(long seconds)
        {
            Seconds = seconds;

            // Without a context, the code that awaits a timer runs on this thread.
            SynchronizationContext? context = SynchronizationContext.Current;
            SynchronizationContext.SetSynchronizationContext(null);
            _timers.FindAll(timer => timer.DueSeconds <= seconds).ForEach(timer => timer.Fire());
            SynchronizationContext.SetSynchronizationContext(context);
        }

        private sealed class ManualTimer(PausingClock clock, Action callback) : ITimer
        {
            public double? DueSeconds { get; private set; }

            public bool Change(TimeSpan dueTime, TimeSpan period)
            {
                clock.Seconds += clock.SecondsBeforeNextTimer;
                clock.SecondsBeforeNextTimer = 0;
                DueSeconds = dueTime == Timeout.InfiniteTimeSpan ? null : clock.Seconds + dueTime.TotalSeconds;
                return true;
            }

            public void Fire()
            {
                DueSeconds = null;
                callback();
            }

            public void Dispose() => DueSeconds = null;

            public ValueTask DisposeAsync()
            {
                Dispose();
                return ValueTask.CompletedTask;
            }
        }
    }
}
