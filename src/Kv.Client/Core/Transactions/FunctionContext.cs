// Owns the count of what one run of a transaction's function has started and nobody can await: async void methods, and
// continuations that are ready to run. Thread-safe.
//
// Invariant: the count reaches zero only after the function has returned, since the function counts as one.
using System.Runtime.ExceptionServices;

namespace Kv.Client.Core;

/// <summary>Continuations run where they would without it: on the caller's context or scheduler.</summary>
internal sealed class FunctionContext : SynchronizationContext
{
    private readonly SynchronizationContext? _outer = Current;
    private readonly TaskScheduler _scheduler = TaskScheduler.Current;
    private readonly TaskCompletionSource _idle = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Action<Exception> _onLateFailure;
    private int _count = 1;
    private Exception? _failure;
    private volatile bool _isOver;

    /// <param name="onLateFailure">Gets what an async void method throws after the run has ended.</param>
    public FunctionContext(Action<Exception> onLateFailure) => _onLateFailure = onLateFailure;

    /// <summary>Calls the function, and waits until it and its async void methods have ended.</summary>
    /// <param name="function">The function.</param>
    /// <param name="patience">The longest wait after the function has returned.</param>
    /// <param name="cancellationToken">Ends that wait.</param>
    public async Task<T> RunAsync<T>(Func<Task<T>> function, TimeSpan patience, CancellationToken cancellationToken)
    {
        try
        {
            T result = await CallAsync(function).ConfigureAwait(false);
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

#pragma warning disable VSTHRD001 // A context has to pass callbacks on to the one that it wraps.
    public override void Post(SendOrPostCallback d, object? state)
    {
        OperationStarted();
        if (_outer is not null)
        {
            _outer.Post(_ => Run(d, state), state: null);
        }
        else
        {
            _ = Task.Factory.StartNew(
                () => Run(d, state), CancellationToken.None, TaskCreationOptions.None, _scheduler);
        }
    }

    public override void Send(SendOrPostCallback d, object? state)
    {
        if (_outer is not null)
        {
            _outer.Send(d, state);
        }
        else
        {
            d(state);
        }
    }
#pragma warning restore VSTHRD001

    public override SynchronizationContext CreateCopy() => this;

    private Task<T> CallAsync<T>(Func<Task<T>> function)
    {
        SynchronizationContext? before = Current;
        SetSynchronizationContext(this);
        try
        {
            return function();
        }
        finally
        {
            SetSynchronizationContext(before);
        }
    }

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
        SynchronizationContext? before = Current;
        SetSynchronizationContext(_isOver ? before : this);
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
            SetSynchronizationContext(before);
            OperationCompleted();
        }
    }
}
