using System.Collections.Concurrent;
using Kv.Client.Queues;
using Kv.Client.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Kv.Client.Extensions.Tests.Queues;

/// <summary>The client's clock stands still, so no operation times out. The workers have their own clock.</summary>
public sealed class JobFailureTests : IAsyncDisposable
{
    private static readonly TimeSpan LongTime = TimeSpan.FromHours(1);

    private readonly FakeTimeProvider _clock = new(DateTimeOffset.UtcNow);
    private readonly LogLines _log = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly ConcurrentQueue<KvJob> _started = new();
    private readonly List<Task> _workers = [];
    private readonly KvFake _fake;
    private readonly FaultyClient _kv;
    private readonly KvQueue _queue;

    public JobFailureTests()
    {
        _fake = new KvFake(options =>
            (options.Clock, options.LoggerFactory) = (new FakeTimeProvider(DateTimeOffset.UtcNow), _log));
        _kv = new FaultyClient(_fake.Client);
        _queue = new KvQueue(_kv, "q") { Clock = _clock };
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll([_stop.CancelAsync(), .. _workers]);
        await _fake.DisposeAsync();
    }

    [Fact]
    public async Task Completion_IsRetried_ThroughOutagesAndConflicts()
    {
        Queue<KvException> failures = new([new KvReadOnlyException("read-only"), new KvTimeoutException("conflicts")]);
        await _queue.EnqueueAsync("job");

        Start((job, _) => job.CompleteAsync(
            tx => tx.Add("done", failures.TryDequeue(out KvException? failure) ? throw failure : 1),
            CancellationToken.None));

        await Wait.UntilAsync(async () => (await _queue.GetStatusAsync()).Ready == 0 ? null : "the job is left");
        Assert.Equal(("1", 1), (await _kv.GetTextAsync("done"), _started.Count));
    }

    [Fact]
    public async Task RejectedCompletions_WaitOutsideTheSlots_AndTheRestIsPostponed()
    {
        const int Count = WaitingJobs.CountMax + 3;
        bool isFull = true;
        await Task.WhenAll(Enumerable.Range(0, Count).Select(async _ => await _queue.EnqueueAsync("full")));

        Start((job, _) => job.CompleteAsync(
            tx => tx.Add("done", isFull && job.Payload == "full" ? throw new KvDiskFullException("quota", []) : 1),
            CancellationToken.None));

        await Wait.UntilAsync(async () => (await _queue.GetStatusAsync()).Delayed == 3 ? null : "none is postponed");
        await _queue.EnqueueAsync("other");
        await Wait.UntilAsync(async () => await _kv.GetTextAsync("done") == "1" ? null : "the other job waits");
        isFull = false;
        await Wait.UntilAsync(async () => await _kv.GetTextAsync("done") == $"{Count - 2}" ? null : "jobs wait");
        Assert.Equal(Count + 1, _started.Count);
        await _clock.PassUntilAsync(Wait.UntilAsync(() => _started.Count == Count + 4));
        Assert.All(_started, job => Assert.Equal(1, job.Attempt));
    }

    [Fact]
    public async Task ClaimThatIsLostToAnOutage_CostsNoAttempt()
    {
        await _queue.EnqueueAsync("job");
        _kv.RejectsRenewals = true;

        Start((_, token) => Task.Delay(Timeout.Infinite, token));

        await _clock.PassUntilAsync(Wait.UntilAsync(() => _started.Count >= 2));
        Assert.Contains(_started.Skip(1), job => job.Attempt == 1);
        Assert.Empty(await _queue.ReadDeadLettersAsync().ToListAsync());
    }

    [Fact]
    public async Task AfterACrash_ALastAttemptRunsAlone_AndOnlyItsCrashIsFinal()
    {
        var other = new KvQueue(_kv.WithPrefix("other/"), "q") { Clock = _clock };
        await CrashAsync(_queue, 0, "alone-0");
        await CrashAsync(_queue, 1, "1");
        await CrashAsync(other, 2, "2");
        (int running, int together) = (0, 0);

        Start(HandleAsync);
        Start(HandleAsync, queue: other);

        await Wait.UntilAsync(() => _started.Count == 2 && Volatile.Read(ref running) == 0);
        Assert.Equal($"{0:x32}", (await DeadAsync()).Id);
        Assert.Equal(0, together);

        async Task HandleAsync(KvJob job, CancellationToken token)
        {
            Interlocked.Add(ref together, Interlocked.Increment(ref running) - 1);
            await Task.Delay(100, token);
            Interlocked.Decrement(ref running);
        }

        static Task CrashAsync(KvQueue queue, int number, string mark) => queue.Client.PutAsync(
            queue.Keys.Ready($"{number:x32}"), new JobRecord { Attempts = 1, Claim = mark }.ToBytes()).AsTask();
    }

    [Fact]
    public async Task JobThatWantsToRunAlone_IsAloneUntilItEnds_OrIsToldThatItIsNot()
    {
        var gate = new JobGate(_clock);
        TaskCompletionSource<JobOutcome>[] ends = [new(), new(), new()];
        var starts = new ConcurrentQueue<bool>();

        Task[] jobs = [Enter(0, wantsAlone: true), Enter(1, wantsAlone: false), Enter(2, wantsAlone: true)];
        _clock.Advance(TimeSpan.FromHours(1));
        Assert.Equal([true], starts);
        ends[0].SetResult(JobOutcome.Completed);
        await _clock.PassUntilAsync(Wait.UntilAsync(() => starts.Count == 3));
        Array.ForEach(ends, end => end.TrySetResult(JobOutcome.Completed));
        await Task.WhenAll(jobs);

        Assert.Equal([true, false, false], starts);

        Task Enter(int job, bool wantsAlone) => gate.RunAsync(
            isAlone =>
            {
                starts.Enqueue(isAlone);
                return ends[job].Task;
            },
            wantsAlone,
            left: new TaskCompletionSource().Task,
            CancellationToken.None);
    }

    [Fact]
    public async Task ClaimOfAnotherWorker_ThatExpiresInAnOutage_CostsNoAttempt()
    {
        byte[] claimed = new JobRecord { Attempts = 1, Claim = "alone-0", ClaimMs = 1_000 }.ToBytes();
        await _kv.PutAsync(_queue.Keys.Ready($"{0:x32}"), claimed);
        _kv.RejectsFirstClaim = true;

        Start((_, _) => Task.CompletedTask, new() { AttemptsMax = 1, ClaimTimeToLive = LongTime });

        await _clock.PassUntilAsync(Wait.UntilAsync(() => !_started.IsEmpty));
        Assert.Equal(1, _started.Single().Attempt);
    }

    [Fact]
    public async Task Timeout_AlsoCancelsAHandlerThatHasCompletedItsJob()
    {
        var completed = new TaskCompletionSource();
        await _queue.EnqueueAsync("job");
        Start(
            async (job, token) =>
            {
                await job.CompleteAsync(_ => { }, token);
                completed.SetResult();
                await Task.Delay(Timeout.Infinite, token);
            },
            new() { HandlerTimeout = TimeSpan.FromSeconds(2) });
        await completed.Task;

        await _clock.PassUntilAsync(Wait.UntilAsync(() => _log.Warnings.Any(one => one.Contains("after completing"))));
    }

    [Fact]
    public async Task Timeout_FailsTheAttempt_AlthoughTheHandlerContinues()
    {
        var end = new TaskCompletionSource();
        CancellationToken seen = default;
        await _queue.EnqueueAsync("job");

        Start(
            (_, token) =>
            {
                seen = token;
                return end.Task;
            },
            new() { AttemptsMax = 1, HandlerTimeout = TimeSpan.FromSeconds(2), ClaimTimeToLive = LongTime });
        Task<KvDeadLetter> dead = DeadAsync();
        await _clock.PassUntilAsync(dead);
        await Wait.UntilAsync(() => seen.IsCancellationRequested);
        end.SetResult();

        Assert.Contains("timeout of 2 s", (await dead).Error);
    }

    [Fact]
    public async Task LongHandler_IsLogged()
    {
        string id = await _queue.EnqueueAsync("job");
        Start((_, token) => Task.Delay(Timeout.Infinite, token), new() { ClaimTimeToLive = LongTime });

        await Wait.UntilAsync(() =>
        {
            _clock.Advance(TimeSpan.FromMinutes(1));
            return !_log.Warnings.IsEmpty;
        });

        Assert.Matches($@"job {id} of q has been running for 3\d{{4}} s", _log.Warnings.First());
    }

    [Fact]
    public async Task DeadLetter_NamesEveryCause_AlsoAfterALongMessage()
    {
        await _queue.EnqueueAsync("job");
        var causes = new AggregateException(new string('x', 3_000), new IOException("full"), new FormatException("no"));

        Start((_, _) => throw new InvalidOperationException("no mail", causes));

        Assert.Matches("(?s)no mail.*IOException: full.*FormatException: no.* at ", (await DeadAsync()).Error);
    }

    [Fact]
    public async Task CanceledJob_CannotComplete()
    {
        string id = await _queue.EnqueueAsync("job");
        Start((_, token) => Task.Delay(Timeout.Infinite, token));
        await Wait.UntilAsync(() => !_started.IsEmpty);
        Assert.True((await new QueueJobs(_queue).ReadAsync().SingleAsync()).IsRunning);

        Assert.True(await new QueueJobs(_queue).CancelAsync(id));

        await Assert.ThrowsAsync<KvClaimLostException>(() => _started.Single().CompleteAsync(tx => tx.Put("k", "")));
        Assert.Empty(await _fake.Client.ScanAsync().ToListAsync());
    }

    [Fact]
    public async Task DistantWorker_StopsScanning()
    {
        _kv.OnScan = () => _clock.Advance(TimeSpan.FromMilliseconds(50));

        Start((_, _) => Task.CompletedTask);

        int before = -1;
        await Wait.UntilAsync(async () =>
        {
            before = _kv.ScanCount;
            await Task.Delay(200);
            return before > QueueKeys.LaneCount && before == _kv.ScanCount ? null : $"{before} scans";
        });
    }

    [Fact]
    public async Task IdleWorkers_DoNotAllClaimEachJob()
    {
        const int Workers = 20, Jobs = 30;
        for (int worker = 0; worker < Workers; worker++)
        {
            Start((_, _) => Task.CompletedTask);
        }

        await Wait.UntilAsync(() => _kv.ScanCount >= 2 * Workers * QueueKeys.LaneCount);
        for (int job = 1; job <= Jobs; job++)
        {
            await _queue.EnqueueAsync("job");
            await Wait.UntilAsync(() => _started.Count == job);
        }

        Assert.InRange(_kv.ClaimCount, Jobs, Jobs * Workers / 2);
    }

    private void Start(
        Func<KvJob, CancellationToken, Task> handler, KvWorkerOptions? options = null, KvQueue? queue = null)
    {
        options ??= new() { AttemptsMax = 1 };
        options.ShutdownTimeout = TimeSpan.Zero;
        _workers.Add((queue ?? _queue).RunWorkerAsync(
            (job, token) =>
            {
                _started.Enqueue(job);
                return handler(job, token);
            },
            options,
            _stop.Token));
    }

    private async Task<KvDeadLetter> DeadAsync()
    {
        await Wait.UntilAsync(async () => (await _queue.GetStatusAsync()).Dead > 0 ? null : "no dead letter");
        return await _queue.ReadDeadLettersAsync().SingleAsync();
    }

    private sealed class FaultyClient(IKvClient inner) : DelegatingKvClient(inner)
    {
        private int _scanCount;
        private int _claimCount;

        public int ScanCount => _scanCount;

        public int ClaimCount => _claimCount;

        public bool RejectsRenewals { get; set; }

        public bool RejectsFirstClaim { get; set; }

        public Action? OnScan { get; set; }

        public override async ValueTask<ConditionalReceipt> CompareAndPutAsync(
            KvBytes key, KvExpectation expected, KvBytes value, CancellationToken cancellationToken = default)
        {
            bool isRejected = Interlocked.Increment(ref _claimCount) == 1 && RejectsFirstClaim;
            byte[]? held = await Inner.GetAsync(key, options: null, cancellationToken);
            return isRejected || (RejectsRenewals && value.Span.SequenceEqual(held))
                ? throw new KvReadOnlyException("the cluster is read-only")
                : await base.CompareAndPutAsync(key, expected, value, cancellationToken);
        }

        public override IAsyncEnumerable<KeyValueEntry> ScanAsync(
            ScanOptions? options = null, CancellationToken cancellationToken = default)
        {
            Interlocked.Increment(ref _scanCount);
            OnScan?.Invoke();
            return base.ScanAsync(options, cancellationToken);
        }
    }
}
