using System.Collections.Concurrent;
using Kv.Client.Queues;
using Kv.Client.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Kv.Client.Extensions.Tests;

#pragma warning disable VSTHRD001, VSTHRD002, VSTHRD103, xUnit1031 // These callers block on purpose.
public sealed class CallerContextTests
{
    public static TheoryData<string> Methods => ["transact", "update", "json", "lead"];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [MemberData(nameof(Methods))]
    public async Task Function_RunsOnTheCallersScheduler_EveryTime(string method)
    {
        await using KvFake fake = Patient();
        TaskScheduler scheduler = new ConcurrentExclusiveSchedulerPair().ExclusiveScheduler;
        List<TaskScheduler> seen = [];

        await await Task.Factory.StartNew(
            () => RunTwiceAsync(fake.Client, method, () => seen.Add(TaskScheduler.Current)),
            Token, TaskCreationOptions.None, scheduler);

        Assert.Equal([scheduler, scheduler], seen);
    }

    [Theory]
    [MemberData(nameof(Methods))]
    public async Task Function_RunsInTheCallersContext_EveryTime_WithItsAsyncLocals(string method)
    {
        await using KvFake fake = Patient();
        using var context = new OneThread();
        var local = new AsyncLocal<int>();
        List<(Thread, int)> seen = [];

        await context.RunAsync(() =>
        {
            local.Value = 7;
            return RunTwiceAsync(fake.Client, method, () => seen.Add((Thread.CurrentThread, local.Value)));
        });

        Assert.Equal([(context.Thread, 7), (context.Thread, 7)], seen);
    }

    [Theory]
    [MemberData(nameof(Methods))]
    public async Task Caller_ThatBlocksItsContext_GetsATimeout_AndItsFunctionNeverStarts(string method)
    {
        await using KvFake fake = Impatient();
        using var context = new OneThread();
        var client = new Delayed(fake.Client.WithPrefix("app/"), context.Blocked);
        int runCount = 0;

        await AssertStuckAsync(context.BlockAsync(() => RunTwiceAsync(client, method, () => runCount++)));

        // Only a transaction's first run begins within the call.
        await context.DrainAsync();
        Assert.Equal(method == "transact" ? 1 : 0, runCount);
        Assert.Equal(method == "transact" ? "1" : null, await fake.Client.GetTextAsync("app/key", Token));
        Assert.Null(await fake.Client.LockOwnerAsync("app/election", Token));
    }

    [Fact]
    public async Task Caller_ThatBlocksItsScheduler_GetsATimeout()
    {
        await using KvFake fake = Impatient();
        TaskScheduler scheduler = new ConcurrentExclusiveSchedulerPair().ExclusiveScheduler;

        await AssertStuckAsync(Task.Factory.StartNew(
            () => fake.Client.TransactAsync(WorkAsync, Token).GetAwaiter().GetResult(),
            Token, TaskCreationOptions.None, scheduler));

        static async Task WorkAsync(KvTransaction tx) => await Task.Yield();
    }

    [Fact]
    public async Task Transaction_ThatCannotContinue_TimesOut_AndCleansUpLaterWithoutACommit()
    {
        await using KvFake fake = Impatient();
        using var context = new OneThread();
        (Thread?, Type?) late = default;

        await AssertStuckAsync(context.BlockAsync(() => fake.Client.TransactAsync(WorkAsync, Token)));

        await context.DrainAsync();
        Assert.Equal((context.Thread, typeof(ObjectDisposedException)), late);
        Assert.Null(await fake.Client.GetTextAsync("key", Token));

        async Task WorkAsync(KvTransaction tx)
        {
            tx.Put("key", "early");
            await Task.Yield();
            late = (Thread.CurrentThread, Record.Exception(() => tx.Put("key", "late"))?.GetType());
        }
    }

    [Fact]
    public async Task Leader_ThatCannotContinue_TimesOut_AndKeepsItsLockUntilItEnds()
    {
        await using KvFake fake = Impatient();
        using var context = new OneThread { IsPrompt = true };
        var (leads, mayEnd) = (new TaskCompletionSource(), new TaskCompletionSource());
        var mayCleanUp = new TaskCompletionSource();
        (Thread?, bool) late = default;
        Task election = context.RunAsync(() => fake.Client.LeadAsync("election", LeadAsync, Token));
        await leads.Task;
        context.IsPrompt = false;

        await AssertStuckAsync(context.BlockAsync(() => Task.WhenAll(election, Task.Run(mayEnd.SetResult, Token))));

        await context.DrainAsync();
        Assert.Equal((context.Thread, true), late);
        Assert.NotNull(await fake.Client.LockOwnerAsync("election", Token));
        mayCleanUp.SetResult();
        await Wait.UntilAsync(() => fake.Client.LockOwnerAsync("election", Token).AsTask());

        async Task LeadAsync(KvLock held, CancellationToken lost)
        {
            leads.SetResult();
            await mayEnd.Task;
            late = (Thread.CurrentThread, lost.IsCancellationRequested);
            await mayCleanUp.Task;
        }
    }

    [Fact]
    public async Task Leader_WhoseContextHasShutDown_LetsItsLockExpire()
    {
        await using KvFake fake = Patient();
        using var context = new OneThread();
        var options = new KvLockOptions { TimeToLive = TimeSpan.FromSeconds(3) };

        await Assert.ThrowsAsync<KvException>(
            () => context.RunAsync(() => fake.Client.LeadAsync("election", options, LeadAsync, Token)));

        await fake.Client.LeadAsync("election", static (_, _) => Task.CompletedTask, Token);

        async Task LeadAsync(KvLock held, CancellationToken lost)
        {
            context.Dispose();
            await Task.Yield();
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task BusyContext_RunsTheFunctionAfterItsWork_UnlessTheCallIsCanceled(bool isCanceled)
    {
        await using KvFake fake = Patient();
        using var context = new OneThread();
        using var cancellation = new CancellationTokenSource();
        List<string> order = [];
        Task update = Task.CompletedTask;

        await context.BlockAsync(() =>
        {
            update = new Delayed(fake.Client, context.Blocked).UpdateAsync("key", Change, cancellation.Token).AsTask();
            return Task.Run(WorkAsync, Token);
        });

        await context.DrainAsync();
        Assert.Equal(isCanceled, await Record.ExceptionAsync(() => update) is OperationCanceledException);
        Assert.Equal(isCanceled ? ["work"] : ["work", "function"], order);

        byte[] Change(byte[]? held)
        {
            order.Add("function");
            return [1];
        }

        async Task WorkAsync()
        {
            await Wait.UntilAsync(() => context.HasQueued);
            if (isCanceled)
            {
                await cancellation.CancelAsync();
                await update.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            order.Add("work");
        }
    }

    [Fact]
    public async Task Context_ThatHasShutDown_FailsTheCall()
    {
        await using KvFake fake = Patient();
        using var context = new OneThread();

        KvException failure = await Assert.ThrowsAsync<KvException>(
            () => context.RunAsync(() => fake.Client.TransactAsync(WorkAsync, Token)));

        Assert.Contains("before its context shuts down", failure.Message);
        Assert.Null(await fake.Client.GetTextAsync("key", Token));

        async Task WorkAsync(KvTransaction tx)
        {
            context.Dispose();
            await Task.Yield();
            tx.Put("key", "late");
        }
    }

    [Fact]
    public async Task WorkersMirrorsAndDeadLetters_NeedNoContext()
    {
        await using KvFake fake = Patient();
        using var context = new OneThread();
        using var stop = new CancellationTokenSource();
        var queue = new KvQueue(new Yielding(fake.Client), "jobs");
        var changed = new TaskCompletionSource();
        await queue.EnqueueAsync("job", cancellationToken: Token);

        await context.BlockAsync(async () =>
        {
            Task<KvMirror> mirroring = fake.Client.MirrorAsync("done", cancellationToken: Token);
            Task<bool> removing = queue.RemoveDeadLetterAsync("none", Token);
            KvMirror mirror = mirroring.Result;
            mirror.Changed += (_, _) => changed.TrySetResult();
            Task working = queue.RunWorkerAsync(HandleAsync, cancellationToken: stop.Token);
            await Task.WhenAll(removing, working, changed.Task).ConfigureAwait(false);
            await mirror.DisposeAsync().ConfigureAwait(false);
        });

        Assert.Equal("1", await fake.Client.GetTextAsync("done", Token));

        async Task HandleAsync(KvJob job, CancellationToken canceled)
        {
            await job.CompleteAsync(tx => tx.Put("done", "1"), canceled);
            await stop.CancelAsync();
        }
    }

    [Fact]
    public async Task Completion_AfterAnOutage_RunsInItsCallersContextAgain()
    {
        await using KvFake fake = Patient();
        using var context = new OneThread();
        using var stop = new CancellationTokenSource();
        var queue = new KvQueue(fake.Client, "jobs");
        List<Thread> seen = [];
        await queue.EnqueueAsync("job", cancellationToken: Token);

        await queue.RunWorkerAsync(HandleAsync, cancellationToken: stop.Token);

        Assert.Equal([context.Thread, context.Thread], seen);

        async Task HandleAsync(KvJob job, CancellationToken canceled)
        {
            await context.RunAsync(() => job.CompleteAsync(Work, canceled));
            await stop.CancelAsync();
        }

        void Work(KvTransaction tx)
        {
            seen.Add(Thread.CurrentThread);
            if (seen.Count == 1)
            {
                throw new KvTimeoutException("an outage");
            }
        }
    }

    [Fact]
    public async Task Function_ThatAwaitsAHelper_KeepsItsScheduler()
    {
        await using KvFake fake = Patient();
        TaskScheduler scheduler = new ConcurrentExclusiveSchedulerPair().ExclusiveScheduler;

        TaskScheduler seen = await await Task.Factory.StartNew(
            () => fake.Client.TransactAsync(WorkAsync, Token), Token, TaskCreationOptions.None, scheduler);

        Assert.Same(scheduler, seen);

        static async Task HelpAsync() => await Task.Yield();

        static async Task<TaskScheduler> WorkAsync(KvTransaction tx)
        {
            await HelpAsync();
            return TaskScheduler.Current;
        }
    }

    private static KvFake Patient() => new(options => options.OperationTimeout = TimeSpan.FromHours(1));

    /// <summary>The client's clock stands still, so only the wait for a context can time out.</summary>
    private static KvFake Impatient() => new(options =>
    {
        options.Clock = new FakeTimeProvider();
        options.OperationTimeout = TimeSpan.FromMilliseconds(50);
    });

    private static async Task AssertStuckAsync(Task call) => Assert.Matches(
        @"^the function waited 50 ms .* blocks its own context with \.Result or \.Wait\(\).* Await",
        (await Assert.ThrowsAsync<KvTimeoutException>(() => call)).Message);

    /// <summary>The function's first run meets a conflict. A leader's continues after an await.</summary>
    private static Task RunTwiceAsync(IKvClient client, string method, Action observe)
    {
        int runCount = 0;
        T Run<T>(T result)
        {
            observe();
            if (++runCount == 1)
            {
                client.PutAsync("key", "1", Token).AsTask().Wait(Token);
            }

            return result;
        }

        return method switch
        {
            "update" => client.UpdateAsync("key", _ => Run<byte[]>([1]), Token).AsTask(),
            "json" => client.UpdateJsonAsync<int>("key", Run, Token).AsTask(),
            "transact" => client.TransactAsync(
                tx =>
                {
                    tx.GetAsync("key").AsTask().Wait(Token);
                    tx.Put("key", Run("2"));
                },
                Token),
            _ => client.LeadAsync(
                "election",
                async (_, _) =>
                {
                    observe();
                    await Task.Yield();
                    observe();
                },
                Token),
        };
    }

    /// <summary>Reads and locks wait for a signal, so that they never complete within their call.</summary>
    private sealed class Delayed(IKvClient inner, Task signal) : DelegatingKvClient(inner)
    {
        public override async ValueTask<ValueWithRevision?> GetWithRevisionAsync(
            KvBytes key, GetOptions? options = null, CancellationToken cancellationToken = default)
        {
            await signal.ConfigureAwait(false);
            return await Inner.GetWithRevisionAsync(key, options, cancellationToken);
        }

        public override async ValueTask<ConditionalReceipt> PutIfAbsentAsync(
            KvBytes key, KvBytes value, PutOptions? options = null, CancellationToken cancellationToken = default)
        {
            await signal.ConfigureAwait(false);
            return await Inner.PutIfAbsentAsync(key, value, options, cancellationToken);
        }

        public override Task<T> TransactAsync<T>(
            Func<KvTransaction, Task<T>> work, CancellationToken cancellationToken = default) =>
            Inner.TransactAsync(
                async tx =>
                {
                    T result = await work(tx).ConfigureAwait(false);
                    await signal.ConfigureAwait(false);
                    return result;
                },
                cancellationToken);
    }

    /// <summary>Every transaction's function has to continue in its context.</summary>
    private sealed class Yielding(IKvClient inner) : DelegatingKvClient(inner)
    {
        public override Task<T> TransactAsync<T>(
            Func<KvTransaction, Task<T>> work, CancellationToken cancellationToken = default) =>
            Inner.TransactAsync(
                async tx =>
                {
                    await Task.Yield();
                    return await work(tx);
                },
                cancellationToken);
    }

    private sealed class OneThread : SynchronizationContext, IDisposable
    {
        private readonly BlockingCollection<Action> _queue = [];
        private readonly TaskCompletionSource _blocked = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public OneThread()
        {
            Thread = new Thread(() =>
            {
                SetSynchronizationContext(this);
                foreach (Action action in _queue.GetConsumingEnumerable())
                {
                    action();
                }
            });
            Thread.Start();
        }

        public Thread Thread { get; }

        /// <summary>Whether a post waits for its callback, which is then in time on a machine of any speed.</summary>
        public bool IsPrompt { get; set; }

        public Task Blocked => _blocked.Task;

        public bool HasQueued => _queue.Count > 0;

        public Task RunAsync(Func<Task> work)
        {
            var started = new TaskCompletionSource<Task>(TaskCreationOptions.RunContinuationsAsynchronously);
            Post(_ => started.SetResult(work()), state: null);
            return started.Task.Unwrap();
        }

        /// <summary>Makes a call, and blocks the context until it has ended.</summary>
        public Task BlockAsync(Func<Task> call) => RunAsync(() =>
        {
            Task running = call();
            _blocked.SetResult();
            Task.WaitAny([running], Token);
            return running;
        });

        public Task DrainAsync() => RunAsync(() => Task.CompletedTask);

        public override void Post(SendOrPostCallback d, object? state)
        {
            bool waits = IsPrompt && Thread.CurrentThread != Thread;
            var ended = new TaskCompletionSource();
            _queue.Add(() =>
            {
                d(state);
                ended.SetResult();
            });
            if (waits)
            {
                ended.Task.Wait();
            }
        }

        public void Dispose() => _queue.CompleteAdding();
    }
}
