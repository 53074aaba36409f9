using System.Collections.Concurrent;
using Kv.Client.Testing;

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
        await using var fake = new KvFake();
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
        await using var fake = new KvFake();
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
    [Sweep(QuickRows = 1)]
    public async Task Caller_ThatBlocksItsContext_GetsItsResult(string method)
    {
        await using var fake = new KvFake();
        using var context = new OneThread();
        int runCount = 0;

        await context.RunAsync(() => Block(RunTwiceAsync(fake.Client.WithPrefix("app/"), method, () => runCount++)));

        // The callbacks that the context has missed must do nothing.
        await context.RunAsync(() => Task.CompletedTask);
        Assert.Equal(2, runCount);
    }

    [Fact]
    public async Task Function_ThatAwaitsAHelper_KeepsItsScheduler()
    {
        await using var fake = new KvFake();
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

    [Fact]
    public async Task Leader_WhoseCallerBlocksAtShutdown_Ends()
    {
        await using var fake = new KvFake();
        using var context = new OneThread();
        var (leads, mayEnd) = (new TaskCompletionSource(), new TaskCompletionSource());
        Task election = context.RunAsync(() => fake.Client.LeadAsync("election", LeadAsync, Token));
        await leads.Task;

        await context.RunAsync(() => Block(Task.WhenAll(election, Task.Run(mayEnd.SetResult, Token))));

        Assert.True(election.IsCompletedSuccessfully);

        async Task LeadAsync(KvLock held, CancellationToken lost)
        {
            leads.SetResult();
            await mayEnd.Task.WaitAsync(lost);
        }
    }

    [Fact]
    public async Task SecondRun_WhoseCallerBlocksMeanwhile_Ends()
    {
        await using var fake = new KvFake();
        using var context = new OneThread();
        var (runsAgain, mayEnd) = (new TaskCompletionSource(), new TaskCompletionSource());
        Task transaction = context.RunAsync(() => fake.Client.TransactAsync(WorkAsync, Token));
        await runsAgain.Task;

        await context.RunAsync(() => Block(Task.WhenAll(transaction, Task.Run(mayEnd.SetResult, Token))));

        Assert.Equal("own", await fake.Client.GetTextAsync("key", Token));

        async Task WorkAsync(KvTransaction tx)
        {
            bool isFirstRun = await tx.GetAsync("key") is null;
            tx.Put("key", "own");
            if (isFirstRun)
            {
                await fake.Client.PutAsync("key", "other", Token);
                return;
            }

            runsAgain.SetResult();
            await mayEnd.Task.WaitAsync(Token);
        }
    }

    [Fact]
    public async Task Function_ThatBlocksOnAnAsyncMethod_Ends()
    {
        await using var fake = new KvFake();
        using var context = new OneThread();

        await context.RunAsync(() => fake.Client.UpdateAsync("key", _ => ComputeAsync().Result, Token).AsTask());

        Assert.Equal("1", await fake.Client.GetTextAsync("key", Token));

        static async Task<byte[]> ComputeAsync()
        {
            await Task.Yield();
            return "1"u8.ToArray();
        }
    }

    private static Task Block(Task task)
    {
        task.Wait(Token);
        return Task.CompletedTask;
    }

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

    private sealed class OneThread : SynchronizationContext, IDisposable
    {
        private readonly BlockingCollection<Action> _queue = [];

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

        public Task RunAsync(Func<Task> work)
        {
            var started = new TaskCompletionSource<Task>();
            Post(_ => started.SetResult(work()), state: null);
            return started.Task.Unwrap();
        }

        public override void Post(SendOrPostCallback d, object? state) => _queue.Add(() => d(state));

        public void Dispose() => _queue.CompleteAdding();
    }
}
