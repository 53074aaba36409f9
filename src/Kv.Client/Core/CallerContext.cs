// Owns where a user's function runs: always on the synchronization context or task scheduler of the method's caller.
// If that context does not begin a callback within the operation timeout, the method fails. Nothing here waits in the
// context, so the failure reaches a caller that blocks it.
namespace Kv.Client.Core;

/// <summary>Create it on the caller's thread, before the first await. It runs one function at a time.</summary>
/// <param name="client">Has the timeout.</param>
internal sealed class CallerContext(IKvClient client) : SynchronizationContext
{
    private readonly SynchronizationContext? _context = Unwrap(Current);
    private readonly TaskScheduler _scheduler = TaskScheduler.Current;

    // Of the latest run: why the context did not begin one of its continuations.
    private volatile TaskCompletionSource<Exception>? _stuck;

    private bool IsThreadPool => _context is null && _scheduler == TaskScheduler.Default;

    private bool IsCurrent => ((object?)_context ?? _scheduler) == ((object?)Unwrap(Current) ?? TaskScheduler.Current);

    /// <summary>
    /// Calls the function in the caller's context. After a timeout or a cancellation it never starts.
    /// </summary>
    public ValueTask<T> CallAsync<T>(Func<T> function, CancellationToken cancellationToken) =>
        IsThreadPool || IsCurrent ? new(function()) : new(CallLaterAsync(function, cancellationToken));

    /// <summary>
    /// Calls the function likewise, and waits for its task. If a continuation times out, the wait fails. That
    /// continuation still runs once the context is free, so that the function can clean up.
    /// </summary>
    public Task<T> RunAsync<T>(Func<Task<T>> function, CancellationToken cancellationToken) =>
        IsThreadPool ? function() : RunInContextAsync(function, cancellationToken);

    public static T CallIn<T>(SynchronizationContext? context, Func<T> function)
    {
        using var entered = new Scope(context);
        return function();
    }

    public override void Post(SendOrPostCallback d, object? state) => _ = ContinueAsync(d, state, _stuck!);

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

    private async Task<T> RunInContextAsync<T>(Func<Task<T>> function, CancellationToken cancellationToken)
    {
        var stuck = new TaskCompletionSource<Exception>(TaskCreationOptions.RunContinuationsAsynchronously);
        _stuck = stuck;
        Task<T> running = await CallAsync(() => CallIn(this, function), cancellationToken).ConfigureAwait(false);
        return await Task.WhenAny(stuck.Task, running).ConfigureAwait(false) == running
            ? await running.ConfigureAwait(false)
            : throw await stuck.Task.ConfigureAwait(false);
    }

    private async Task<T> CallLaterAsync<T>(Func<T> function, CancellationToken cancellationToken)
    {
        var result = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        await BeginAsync(Call, runsIfLate: false, cancellationToken).ConfigureAwait(false);
        return await result.Task.ConfigureAwait(false);

        void Call()
        {
            try
            {
                result.SetResult(function());
            }
            catch (Exception e)
            {
                result.SetException(e);
            }
        }
    }

    private async Task ContinueAsync(SendOrPostCallback callback, object? state, TaskCompletionSource<Exception> stuck)
    {
        try
        {
            await BeginAsync(Continue, runsIfLate: true, CancellationToken.None).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            stuck.TrySetResult(e);
        }

        void Continue()
        {
            using var entered = new Scope(this);
            callback(state);
        }
    }

    /// <summary>Queues the action with this call's async-local values, and waits until it begins.</summary>
    private async Task BeginAsync(Action action, bool runsIfLate, CancellationToken cancellationToken)
    {
        var values = ExecutionContext.Capture();
        Action flowing = values is null ? action : () => ExecutionContext.Run(values, _ => action(), state: null);

        // Whichever completes it decides: the context, or the end of the wait.
        var begun = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        try
        {
            Enqueue(_context, _scheduler, () =>
            {
                if (begun.TrySetResult() || runsIfLate)
                {
                    flowing();
                }
            });
        }
        catch (Exception e) when (begun.TrySetResult())
        {
            throw new KvException(
                "the caller's synchronization context or task scheduler rejected the function, which was abandoned: "
                    + $"{e.GetBaseException().Message}. End the call before its context shuts down",
                e)
            {
                IsContextStuck = true,
            };
        }

        // In real time: a test that advances the client's clock does not make the context late.
        TimeSpan timeout = (KvClient.Inside(client)?.Options ?? new KvClientOptions()).OperationTimeout;
        await begun.Task.WaitAsync(timeout, TimeProvider.System, cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (begun.TrySetResult())
        {
            cancellationToken.ThrowIfCancellationRequested();
            throw new KvTimeoutException(
                $"the function waited {(long)timeout.TotalMilliseconds} ms for its caller's synchronization context or "
                    + "task scheduler, and was abandoned. The caller blocks its own context with .Result or .Wait(), "
                    + "or other work occupies it. Await the call instead, or make it in Task.Run")
            {
                IsContextStuck = true,
            };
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
