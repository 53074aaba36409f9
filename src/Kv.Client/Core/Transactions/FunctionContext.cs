// Owns the count of what one run of a transaction's function has started and nobody can await: async void methods, and
// continuations that are ready to run. Thread-safe.
//
// Invariant: the count reaches zero only after the function has returned, since the function counts as one.
using System.Runtime.ExceptionServices;

namespace Kv.Client.Core;

/// <summary>Continuations run where they would without it: on the caller's context or scheduler.</summary>
internal sealed class FunctionContext : SynchronizationContext
{
    private readonly TaskScheduler _scheduler = TaskScheduler.Current;
    private readonly TaskCompletionSource _idle = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Action<Exception> _onLateFailure;
    private int _count = 1;
    private Exception? _failure;
    private volatile bool _isOver;

    /// <param name="onLateFailure">Gets what an async void method throws after the run has ended.</param>
    public FunctionContext(Action<Exception> onLateFailure) => _onLateFailure = onLateFailure;

    public SynchronizationContext? Outer { get; } = Current;

    /// <summary>Calls the function, and waits until it and its async void methods have ended.</summary>
    /// <param name="function">The function.</param>
    /// <param name="patience">The longest wait after the function has returned.</param>
    /// <param name="cancellationToken">Ends that wait.</param>
    public async Task<T> RunAsync<T>(Func<Task<T>> function, TimeSpan patience, CancellationToken cancellationToken)
    {
        try
        {
            T result = await CallerContext.CallIn(this, function).ConfigureAwait(false);
            OperationCompleted();
            await WaitUntilIdleAsync(patience, cancellationToken).ConfigureAwait(false);
            if (_failure is not null)
            {
                ExceptionDispatchInfo.Throw(_failure);
            }

            return result;
        }
        finally
        {
            _isOver = true;
        }
    }

    public override void OperationStarted() => Interlocked.Increment(ref _count);

    public override void OperationCompleted()
    {
        if (Interlocked.Decrement(ref _count) == 0)
        {
            _idle.TrySetResult();
        }
    }

    public override void Post(SendOrPostCallback d, object? state)
    {
        OperationStarted();
        CallerContext.Enqueue(Outer, _scheduler, () => Run(d, state));
    }

#pragma warning disable VSTHRD001 // A context has to pass callbacks on to the one that it wraps.
    public override void Send(SendOrPostCallback d, object? state) =>
        (Outer ?? new SynchronizationContext()).Send(d, state);
#pragma warning restore VSTHRD001

    public override SynchronizationContext CreateCopy() => this;

    private async Task WaitUntilIdleAsync(TimeSpan patience, CancellationToken cancellationToken)
    {
        try
        {
            await _idle.Task.WaitAsync(patience, cancellationToken).ConfigureAwait(false);
        }
        catch (TimeoutException e)
        {
            throw new InvalidOperationException(
                "the transaction's function left an async void method running for the whole timeout; nothing was "
                    + "written. Return a Task from that method, and await it",
                e);
        }
    }

    /// <summary>An async void method throws its exception in such a callback.</summary>
    private void Run(SendOrPostCallback callback, object? state)
    {
        using var entered = new CallerContext.Scope(_isOver ? Current : this);
        try
        {
            callback(state);
        }
        catch (Exception e) when (!_isOver)
        {
            Interlocked.CompareExchange(ref _failure, e, null);
        }
        catch (Exception e)
        {
            _onLateFailure(e);
        }
        finally
        {
            OperationCompleted();
        }
    }
}
