// Owns where a user's function runs: on the synchronization context or task scheduler of the method's caller. A caller
// that blocks its context while it waits for the result would deadlock, so then the thread pool runs the function.
using System.Runtime.CompilerServices;

namespace Kv.Client.Core;

/// <summary>Create it on the caller's thread, before the first await. Thread-safe.</summary>
internal sealed class CallerContext : SynchronizationContext
{
    private const int LookMs = 10;

    // A context counts as blocked if it runs no callback while the caller's thread waits for the first of these times,
    // or for the second whatever that thread does.
    private const int WaitingMsMax = 500;
    private const int SilentMsMax = 5_000;

    // The callback that each blocked context has missed. Until it runs, further calls need not wait again.
    private static readonly ConditionalWeakTable<object, Task> Missed = [];

    private readonly SynchronizationContext? _context = Unwrap(Current);
    private readonly TaskScheduler _scheduler = TaskScheduler.Current;

    // The thread that ran the context last.
    private volatile Thread _thread = Thread.CurrentThread;

    private bool IsThreadPool => _context is null && _scheduler == TaskScheduler.Default;

    private object Target => (object?)_context ?? _scheduler;

    /// <summary>Calls the function in the caller's context. Its continuations follow the same rule.</summary>
    public ValueTask<T> CallAsync<T>(Func<T> function)
    {
        if (IsThreadPool || Target == ((object?)Unwrap(Current) ?? TaskScheduler.Current))
        {
            return new ValueTask<T>(IsThreadPool ? function() : CallIn(this, function));
        }

        var result = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        _ = DispatchAsync(() =>
        {
            try
            {
                result.SetResult(CallIn(this, function));
            }
            catch (Exception e)
            {
                result.SetException(e);
            }
        });
        return new ValueTask<T>(result.Task);
    }

    public static T CallIn<T>(SynchronizationContext? context, Func<T> function)
    {
        using var entered = new Scope(context);
        return function();
    }

    public override void Post(SendOrPostCallback d, object? state) => _ = DispatchAsync(() =>
    {
        using var entered = new Scope(this);
        d(state);
    });

#pragma warning disable VSTHRD001 // A context has to pass callbacks on to the one that it wraps.
    public override void Send(SendOrPostCallback d, object? state) =>
        (_context ?? new SynchronizationContext()).Send(d, state);

    /// <summary>Queues the action where an await would continue.</summary>
    public static void Enqueue(SynchronizationContext? context, TaskScheduler scheduler, Action action)
    {
        if (context is null)
        {
            _ = Task.Factory.StartNew(action, CancellationToken.None, TaskCreationOptions.None, scheduler);
        }
        else
        {
            context.Post(_ => action(), state: null);
        }
    }
#pragma warning restore VSTHRD001

    public override SynchronizationContext CreateCopy() => this;

    private static SynchronizationContext? Unwrap(SynchronizationContext? context) => context switch
    {
        CallerContext caller => caller._context,
        FunctionContext function => Unwrap(function.Outer),
        Alias alias => Unwrap(alias.Inner),
        _ => context,
    };

    /// <summary>Runs the action exactly once, with the async-local values of this call.</summary>
    private async Task DispatchAsync(Action action)
    {
        var values = ExecutionContext.Capture();
        Action? pending = values is null ? action : () => ExecutionContext.Run(values, _ => action(), state: null);
        void RunOnce() => Interlocked.Exchange(ref pending, null)?.Invoke();

        var arrived = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        try
        {
            Enqueue(_context, _scheduler, () =>
            {
                _thread = Thread.CurrentThread;
                arrived.SetResult();
                RunOnce();
            });
            await WaitUnlessBlockedAsync(arrived.Task).ConfigureAwait(false);
        }
        catch (Exception) when (!arrived.Task.IsCompleted)
        {
            // The context has shut down.
        }

        if (!arrived.Task.IsCompleted)
        {
            Missed.AddOrUpdate(Target, arrived.Task);
            ThreadPool.QueueUserWorkItem(_ => RunOnce());
        }
    }

    /// <summary>In real time, because a test's clock may stand still.</summary>
    private async Task WaitUnlessBlockedAsync(Task arrived)
    {
        bool wasBlocked = Missed.TryGetValue(Target, out Task? missed) && !missed.IsCompleted;
        (int waitingMsMax, int silentMsMax) = wasBlocked ? (0, 2 * LookMs) : (WaitingMsMax, SilentMsMax);
        int waitingMs = 0;
        for (int silentMs = 0; silentMs < silentMsMax && !arrived.IsCompleted; silentMs += LookMs)
        {
            waitingMs = _thread.ThreadState.HasFlag(ThreadState.WaitSleepJoin) ? waitingMs + LookMs : 0;
            if (waitingMs > waitingMsMax)
            {
                return;
            }

            await Task.Delay(TimeSpan.FromMilliseconds(LookMs), TimeProvider.System).ConfigureAwait(false);
        }
    }

    /// <summary>Makes a context the current one until it is disposed.</summary>
    public readonly struct Scope : IDisposable
    {
        private readonly SynchronizationContext? _before = Current;

        public Scope(SynchronizationContext? context) => SetSynchronizationContext(
            context is null || TaskScheduler.Current == TaskScheduler.Default ? context : new Alias(context));

        public void Dispose() => SetSynchronizationContext(_before);
    }

    /// <summary>An await continues inline in an identical context, and then loses its task scheduler.</summary>
    private sealed class Alias(SynchronizationContext inner) : SynchronizationContext
    {
        public SynchronizationContext Inner => inner;

#pragma warning disable VSTHRD001 // It only passes callbacks on.
        public override void Post(SendOrPostCallback d, object? state) => inner.Post(d, state);

        public override void Send(SendOrPostCallback d, object? state) => inner.Send(d, state);
#pragma warning restore VSTHRD001

        public override void OperationStarted() => inner.OperationStarted();

        public override void OperationCompleted() => inner.OperationCompleted();
    }
}
