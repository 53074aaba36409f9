using System.Collections.Concurrent;
using System.Text.Json;
using System.Threading.Channels;
using Kv.Client.Core;
using Kv.Client.Queues;
using Kv.Client.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Kv.Client.Extensions.Tests.Queues;

/// <summary>The client's clock stands still, so no operation times out. The workers have their own clock.</summary>
public sealed class QueueTests : IAsyncDisposable
{
    private readonly KvFake _fake = new(options => options.Clock = new FakeTimeProvider(DateTimeOffset.UtcNow));
    private readonly WorkerClock _clock = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly Channel<(KvJob Job, CancellationToken Token)> _started =
        Channel.CreateUnbounded<(KvJob, CancellationToken)>();

    private readonly List<Task> _workers = [];
    private readonly CountingClient _kv;
    private readonly KvQueue _queue;

    public QueueTests()
    {
        _kv = new CountingClient(_fake.Client);
        _queue = new KvQueue(_kv, "q") { Clock = _clock };
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        await _fake.DisposeAsync();
    }

    [Fact]
    [Sweep]
    public async Task ManyWorkers_RunEachJobOnce_AndLeaveNoKey()
    {
        _fake.Split("q#queue/ready/16");
        var runs = new ConcurrentBag<string>();
        var ids = new List<string>();
        for (int number = 0; number < 1_500; number++)
        {
            ids.Add(await _queue.EnqueueAsync("job"));
            if (number % 400 == 200)
            {
                Start((job, _) =>
                {
                    runs.Add(job.Id);
                    return job.CompleteAsync(tx => tx.Add($"done/{job.Id}", 1), CancellationToken.None);
                });
            }
        }

        await UntilAsync(ready: 0);
        Assert.Equal(ids.Order(), runs.Order());
        Assert.Equal(ids.Select(_ => "1"), await _kv.ScanAsync().Select(row => row.ValueText).ToListAsync());
    }

    [Fact]
    public async Task Job_ExistsOnlyIfItsTransactionCommits_UnderThePrefixOfItsQueue()
    {
        var queue = new KvQueue(_kv.WithPrefix("shop/"), "q");
        await Assert.ThrowsAsync<IOException>(() => _kv.TransactAsync(tx =>
        {
            queue.Enqueue(tx, "aborted");
            throw new IOException();
        }));

        string id = await _kv.WithPrefix("other/").TransactAsync(tx => queue.Enqueue(tx, "kept"));

        KeyValueEntry row = await _kv.ScanAsync().SingleAsync();
        Assert.Matches($@"^shop/q#queue/ready/\d\d/{id}$", row.KeyText);
        Assert.EndsWith("}\nkept", row.ValueText);
    }

    [Fact]
    public async Task JobsOfTheFirstLayout_Run()
    {
        string path = $"{Recipes.RecipeTests.Root()}/tests/Kv.Client.Extensions.Tests/Fixtures/queue-0.6.0.json";
        var rows = JsonSerializer.Deserialize<Dictionary<string, string>>(await File.ReadAllTextAsync(path))!;
        await Task.WhenAll(rows.Select(row => _kv.PutAsync(row.Key, row.Value).AsTask()));

        var patient = new KvWorkerOptions { ClaimTimeToLive = TimeSpan.FromHours(1), ShutdownTimeout = TimeSpan.Zero };
        _workers.Add(_queue.RunWorkerAsync(HangAsync, patient, _stop.Token));
        await _clock.PassUntilAsync(Wait.UntilAsync(() => _started.Reader.Count == 3));

        var jobs = _started.Reader.ReadAllAsync().Take(3).Select(one => $"{one.Job.Attempt} {one.Job.Payload}");
        Assert.Equal(["1 new", "2 claimed", "3 retried\ntwice"], await jobs.Order().ToListAsync());
        Assert.Equal("no such order", (await _queue.ReadDeadLettersAsync().SingleAsync()).Error);
    }

    [Fact]
    public async Task DelayedJob_Waits_AndHoldsUpNoOther()
    {
        await _queue.EnqueueAsync("later", TimeSpan.FromHours(1));
        Start(HangAsync);
        await _queue.EnqueueAsync("now");
        Assert.Equal("now", $"{(await StartedAsync()).Job.Payload}");
        await UntilAsync(ready: 1, delayed: 1);
        Assert.Equal(1, _kv.Claims);

        _clock.Advance(TimeSpan.FromMinutes(61));

        Assert.Equal("later", $"{(await StartedAsync()).Job.Payload}");
    }

    [Fact]
    public async Task FailingJob_BacksOff_BecomesADeadLetter_AndCanBeRetried()
    {
        string id = await _queue.EnqueueAsync("no JSON");
        Start((job, _) => Task.FromResult(job.ReadJson<int>()), attempts: 3);
        foreach (int seconds in (int[])[1, 2])
        {
            await UntilAsync(ready: 0, delayed: 1);
            long dueMs = _queue.Keys.Parse((await _kv.ScanAsync().SingleAsync()).Key.Span)!.Value.DueMs;
            Assert.InRange(dueMs - _clock.GetUtcNow().ToUnixTimeMilliseconds(), 750 * seconds, (1_000 * seconds) + 1);
            _clock.Advance(TimeSpan.FromSeconds(seconds + 1));
        }

        await UntilAsync(ready: 0, dead: 1);
        KvDeadLetter dead = await _queue.ReadDeadLettersAsync().SingleAsync();
        Assert.Equal((id, 3, "no JSON"), (dead.Id, dead.Attempts, $"{dead.Payload}"));
        Assert.Contains("JsonException", dead.Error);
        Assert.True(await _queue.RetryDeadLetterAsync(id));
        await UntilAsync(ready: 0, delayed: 1);
        Assert.False(await _queue.RemoveDeadLetterAsync(id));
    }

    [Theory]
    [InlineData("ready/00/", "no line")]
    [InlineData("ready/00/", "null\n")]
    [InlineData("ready/00/", "{\"attempts\":-1}\n")]
    [InlineData("ready/31/x", "{}\nkey")]
    [InlineData("delayed/07/", "{}\nkey")]
    public async Task MalformedJob_BecomesADeadLetterUnchanged(string key, string value)
    {
        await _kv.PutAsync($"q#queue/{key}{Guid.Empty:N}", value);
        Start(HangAsync);

        await UntilAsync(ready: 0, dead: 1);

        Assert.Equal(value, (await _kv.ScanAsync().SingleAsync()).ValueText);
        Assert.Equal(JobRecord.MalformedError, (await _queue.ReadDeadLettersAsync().SingleAsync()).Error);
    }

    [Fact]
    public async Task FrozenWorker_LosesItsJob_AndCannotCommit()
    {
        var frozenClock = new FakeTimeProvider(_clock.GetUtcNow().AddDays(1));
        await _queue.EnqueueAsync("job");
        Start(HangAsync, queue: new KvQueue(_kv, "q") { Clock = frozenClock });
        (KvJob first, CancellationToken firstToken) = await StartedAsync();
        DateTimeOffset begun = _clock.GetUtcNow();

        var patient = new KvWorkerOptions { ClaimTimeToLive = TimeSpan.FromHours(1), ShutdownTimeout = TimeSpan.Zero };
        _workers.Add(_queue.RunWorkerAsync(HangAsync, patient, _stop.Token));
        await _clock.PassUntilAsync(_started.Reader.WaitToReadAsync().AsTask());

        KvJob second = (await StartedAsync()).Job;
        Assert.True(_clock.GetUtcNow() - begun >= TimeSpan.FromSeconds(30));
        await Assert.ThrowsAsync<KvClaimLostException>(() => first.CompleteAsync(tx => tx.Append("by", "first")));
        await second.CompleteAsync(tx => tx.Append("by", "second"));
        await Assert.ThrowsAsync<KvClaimLostException>(() => second.CompleteAsync(tx => tx.Append("by", "again")));
        Assert.Equal((2, "second"), (second.Attempt, await _kv.GetTextAsync("by")));
        frozenClock.Advance(TimeSpan.FromSeconds(10));
        await Wait.UntilAsync(() => firstToken.IsCancellationRequested);
    }

    [Fact]
    public async Task Claim_IsRenewed_ForAsLongAsTheHandlerRuns()
    {
        await _queue.EnqueueAsync("job");
        Start(HangAsync);
        (KvJob job, CancellationToken token) = await StartedAsync();

        for (int renewals = 1; renewals <= 6; renewals++)
        {
            await Wait.UntilAsync(() => _clock.RenewalTimers == renewals);
            _clock.Advance(TimeSpan.FromSeconds(10));
        }

        Assert.False(token.IsCancellationRequested);
        Assert.Equal(0, _started.Reader.Count);
        await job.CompleteAsync(_ => { });
    }

    [Fact]
    public async Task Shutdown_ReturnsACanceledJob_WithoutCountingItsAttempt()
    {
        await _queue.EnqueueAsync("job");
        KeyValueEntry before = await _kv.ScanAsync().SingleAsync();
        Start(async (job, token) => await Task.WhenAny(HangAsync(job, token)));
        await StartedAsync();

        await StopAsync();

        KeyValueEntry after = await _kv.ScanAsync().SingleAsync();
        Assert.Equal((before.KeyText, before.ValueText), (after.KeyText, after.ValueText));
    }

    [Fact]
    public async Task CompletionThatFailsUnnoticed_FailsTheAttempt()
    {
        await _kv.PutAsync("text", "text");
        await _queue.EnqueueAsync("job");

        Start((job, token) => Task.FromResult(job.CompleteAsync(tx => tx.Add("text", 1), token).Id), attempts: 1);

        await UntilAsync(ready: 0, dead: 1);
        Assert.Contains(nameof(KvValueException), (await _queue.ReadDeadLettersAsync().SingleAsync()).Error);
    }

    [Fact]
    public async Task Completion_ThatReturnsUnfinishedWork_KeepsTheJob()
    {
        await _queue.EnqueueAsync("job");
        Start(HangAsync);
        KvJob job = (await StartedAsync()).Job;

        await Assert.ThrowsAsync<InvalidOperationException>(
            () => job.CompleteAsync(tx => "ab".Select(key => tx.GetAsync($"{key}").AsTask())));
        await Assert.ThrowsAsync<InvalidOperationException>(
            () => job.CompleteAsync(_ => Task.FromResult(new[] { new TaskCompletionSource().Task })));

        Assert.Equal(1, (await _queue.GetStatusAsync()).Ready);
    }

    [Fact]
    public async Task Completion_ThatReturnsAValueTask_CommitsItsLastWrite()
    {
        await _queue.EnqueueAsync("job");
        Start(HangAsync);
        KvJob job = (await StartedAsync()).Job;

        await job.CompleteAsync(WriteAfterAReadAsync);

        Assert.Equal("done", await _fake.Client.GetTextAsync("k"));

        static async ValueTask WriteAfterAReadAsync(KvTransaction tx) =>
            tx.Put("k", await tx.GetTextAsync("k") ?? "done");
    }

    [Fact]
    public async Task ClaimInDoubt_CostsNoAttempt()
    {
        _kv.LosesNextResponse = true;
        await _queue.EnqueueAsync("job");

        Start(HangAsync);

        Assert.Equal((1, 2), ((await StartedAsync()).Job.Attempt, _kv.Claims));
    }

    [Fact]
    public async Task Worker_EndsWhenItsClientCloses()
    {
        Task worker = _queue.RunWorkerAsync(HangAsync);
        await _queue.EnqueueAsync("job");
        CancellationToken token = (await StartedAsync()).Token;

        await _fake.DisposeAsync();

        Assert.True(await Record.ExceptionAsync(() => worker) is KvUnavailableException or ObjectDisposedException);
        Assert.True(token.IsCancellationRequested);
    }

    [Fact]
    public async Task InputBeyondItsLimit_IsRejected()
    {
        await _queue.EnqueueAsync(new byte[KvQueue.PayloadBytesMax], TimeSpan.FromDays(3_650));
        Func<Task>[] calls =
        [
            () => _queue.EnqueueAsync(new byte[KvQueue.PayloadBytesMax + 1]).AsTask(),
            () => _queue.EnqueueAsync("", TimeSpan.MaxValue).AsTask(),
            () => new KvQueue(_kv, "").GetStatusAsync(),
            () => new KvQueue(_kv, "q#queue/dead/").GetStatusAsync(),
            () => _queue.RunWorkerAsync(HangAsync, new() { Concurrency = 0 }),
            () => _queue.RunWorkerAsync(HangAsync, new() { AttemptsMax = 1_001 }),
            () => _queue.RunWorkerAsync(HangAsync, new() { ClaimTimeToLive = TimeSpan.Zero }),
        ];

        await Assert.AllAsync(calls, Assert.ThrowsAsync<KvInvalidRequestException>);

        await Assert.ThrowsAsync<ArgumentNullException>(() => _queue.EnqueueAsync((string?)null).AsTask());
        Assert.Equal(1, await _kv.ScanAsync().CountAsync());
    }

    private void Start(Func<KvJob, CancellationToken, Task> handler, int attempts = 10, KvQueue? queue = null) =>
        _workers.Add((queue ?? _queue).RunWorkerAsync(
            handler, new() { AttemptsMax = attempts, ShutdownTimeout = TimeSpan.Zero }, _stop.Token));

    private Task StopAsync() => Task.WhenAll([_stop.CancelAsync(), .. _workers]);

    private Task HangAsync(KvJob job, CancellationToken token)
    {
        _started.Writer.TryWrite((job, token));
        return Task.Delay(Timeout.Infinite, token);
    }

    private ValueTask<(KvJob Job, CancellationToken Token)> StartedAsync() =>
        _started.Reader.ReadAsync(TestContext.Current.CancellationToken);

    private Task UntilAsync(long ready, long delayed = 0, long dead = 0) => Wait.UntilAsync(async () =>
    {
        KvQueueStatus status = await _queue.GetStatusAsync();
        (long, long, long) counts = (status.Ready, status.Delayed, status.Dead);
        return counts == (ready, delayed, dead) ? null : $"{counts}";
    });

    private sealed class WorkerClock() : FakeTimeProvider(DateTimeOffset.UtcNow)
    {
        private int _renewalTimers;

        public int RenewalTimers => _renewalTimers;

        /// <summary>Renewals are told from the finder's waits by the code that sets their timer.</summary>
        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            ITimer timer = base.CreateTimer(callback, state, dueTime, period);
            Interlocked.Add(ref _renewalTimers, callback.Method.DeclaringType?.DeclaringType == typeof(Pause) ? 1 : 0);
            return timer;
        }
    }

    private sealed class CountingClient(IKvClient inner) : DelegatingKvClient(inner)
    {
        private int _claims;

        /// <summary>Claims and their renewals.</summary>
        public int Claims => _claims;

        public bool LosesNextResponse { get; set; }

        public override async ValueTask<ConditionalReceipt> CompareAndPutAsync(
            KvBytes key, KvExpectation expected, KvBytes value, CancellationToken cancellationToken = default)
        {
            ConditionalReceipt receipt = await base.CompareAndPutAsync(key, expected, value, cancellationToken);
            Interlocked.Add(ref _claims, receipt.Applied ? 1 : 0);
            bool isLost = LosesNextResponse;
            LosesNextResponse = false;
            return isLost ? throw new KvUndeterminedException("the response was lost") : receipt;
        }
    }
}
