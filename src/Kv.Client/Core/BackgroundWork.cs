// Owns the failures of one thing that runs in the background: it logs them, shows the thing as degraded in the health
// check and the metric meanwhile, and retries with back-off. Thread-safe.
using Microsoft.Extensions.Logging;

namespace Kv.Client.Core;

/// <param name="client">Has the logger and the health check.</param>
/// <param name="kind">The metric's label, such as mirror.</param>
/// <param name="name">Its key or prefix.</param>
internal sealed class BackgroundWork(IKvClient client, string kind, string name) : IDisposable
{
    private static readonly TimeSpan PauseMin = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan PauseMax = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan LogInterval = TimeSpan.FromMinutes(1);

    private readonly Lock _lock = new();
    private readonly KvClient? _owner = KvClient.Inside(client);
    private volatile Exception? _failure;
    private TimeSpan _pause = PauseMin;
    private long _loggedAt;
    private bool _isDisposed;

    /// <summary>Real time, so that work resumes while a test's clock stands still.</summary>
    public TimeProvider Clock { get; init; } = TimeProvider.System;

    /// <summary>Why it is degraded; null = it is not.</summary>
    public Exception? Failure => _failure;

    public ILogger? Log => _owner?.Options.LoggerFactory?.CreateLogger("Kv.Client");

    /// <summary>Whether the cluster is unavailable for now.</summary>
    public static bool IsOutage(Exception? cause) => cause switch
    {
        KvException { IsClusterReplaced: true } or KvException { IsContextStuck: true } => false,
        KvTimeoutException or KvUndeterminedException or KvDiskFullException or KvReadOnlyException => true,
        KvUnavailableException unavailable => !unavailable.IsClosed,
        KvBatchException or KvMultiGetException or KvDeleteRangeException => IsOutage(cause.InnerException),
        _ => false,
    };

    /// <summary>Whether the failure can end without a change to the program.</summary>
    public static bool MayPass(Exception cause) => IsOutage(cause)
        || cause is KvAccessDeniedException or KvDataDamagedException or KvException { IsClusterReplaced: true };

    /// <summary>Repeats the attempt until it returns. A failure that is not retried is logged and thrown.</summary>
    public async Task RetryAsync(Func<Task> attempt, Predicate<Exception> isRetried, CancellationToken stop)
    {
        while (true)
        {
            try
            {
                await attempt().ConfigureAwait(false);
                return;
            }
            catch (Exception cause) when (isRetried(cause))
            {
                await BackOffAsync(cause, stop).ConfigureAwait(false);
            }
            catch (Exception cause)
                when (!stop.IsCancellationRequested && cause is not KvUnavailableException { IsClosed: true })
            {
                Set(cause);
                Log?.LogError(cause, "the {Kind} {Name} has stopped: {Reason}", kind, name, cause.Message);
                throw;
            }
        }
    }

    /// <summary>Reports the failure, and waits for the next attempt.</summary>
    public async Task BackOffAsync(Exception cause, CancellationToken stop)
    {
        stop.ThrowIfCancellationRequested();
        Report(cause);
        TimeSpan pause = _pause;
        _pause = pause * 2 < PauseMax ? pause * 2 : PauseMax;
        await Pause.ForAsync(pause, Clock, stop).ConfigureAwait(false);
        stop.ThrowIfCancellationRequested();
    }

    /// <summary>Null = it works.</summary>
    public void Report(Exception? cause)
    {
        if (!Set(cause))
        {
            return;
        }

        if (cause is null)
        {
            _pause = PauseMin;
            Log?.LogInformation("the {Kind} {Name} works again", kind, name);
        }
        else
        {
            Log?.LogWarning("the {Kind} {Name} is degraded, and will try again: {Reason}", kind, name, cause.Message);
        }
    }

    public void Dispose()
    {
        lock (_lock)
        {
            Set(cause: null);
            _isDisposed = true;
        }
    }

    public override string ToString() => $"{kind} {name}";

    /// <summary>Returns whether the change is worth a log line.</summary>
    private bool Set(Exception? cause)
    {
        lock (_lock)
        {
            Exception? before = _failure;
            if (_isDisposed || (before ?? cause) is null)
            {
                return false;
            }

            _failure = cause;
            if (cause is null)
            {
                _owner?.Degraded.TryRemove(this, out _);
                ClientMetrics.AddDegraded(kind, -1);
                return true;
            }

            _owner?.Degraded[this] = cause;
            ClientMetrics.AddDegraded(kind, before is null ? 1 : 0);
            bool isNews = before?.GetType() != cause.GetType() || IsOutage(before) != IsOutage(cause)
                || Clock.GetElapsedTime(_loggedAt) >= LogInterval;
            _loggedAt = isNews ? Clock.GetTimestamp() : _loggedAt;
            return isNews;
        }
    }
}
