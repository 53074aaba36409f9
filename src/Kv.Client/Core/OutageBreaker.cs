// Owns whether one integration, such as a cache, uses the cluster: it is a circuit breaker. An outage or a missing
// response opens it, and operations then fail at once. A read in the background closes it again. Thread-safe.
namespace Kv.Client.Core;

/// <param name="client">Runs the read that closes the breaker, and has the clock.</param>
/// <param name="kind">The metric's label, such as output cache.</param>
/// <param name="name">The integration's prefix.</param>
internal sealed class OutageBreaker(IKvClient client, string kind, string name)
{
    /// <summary>For a caller that loses nothing without the cluster.</summary>
    public static readonly TimeSpan FallbackPatience = TimeSpan.FromSeconds(2);

    private const int StarvedRunsMax = 3;

    /// <summary>Longer than a failover.</summary>
    private static readonly TimeSpan PatienceDefault = TimeSpan.FromSeconds(5);

    /// <summary>A blocked caller reads the clock so often.</summary>
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(100);

    private readonly PoolWatch _pool = new(TimeProvider.System);
    private readonly KvClientOptions? _options = KvClient.Inside(client)?.Options;
    private readonly TimeProvider _clock = KvLocks.ClockOf(client, KvLockOptions.Default);
    private readonly Task _storeStarted = KvClient.Inside(client)?.Options.StoreStarted ?? Task.CompletedTask;

    // Null = closed.
    private Exception? _cause;

    /// <summary>For a caller without a fallback: the timeout that the application has set, or else a default.</summary>
    public TimeSpan Patience => _options?.ConfiguredTimeout ?? PatienceDefault;

    /// <summary>Whether a write that is in doubt may run again.</summary>
    public bool HasIdempotentWrites { get; init; }

    public bool IsOpen => Volatile.Read(ref _cause) is not null;

    /// <summary>Whether the cluster does not respond. A full disk is a response, and leaves reads working.</summary>
    public static bool IsOutage(Exception cause) =>
        BackgroundWork.IsOutage(cause) && !RejectsOnlyWrites(cause);

    /// <summary>Whether the cause is a quota, a full disk or read-only mode.</summary>
    public static bool RejectsOnlyWrites(Exception cause) =>
        cause.GetBaseException() is KvDiskFullException or KvReadOnlyException;

    /// <summary>Runs an operation on the key, for as long as the client's own timeout allows.</summary>
    public async Task RunAsync(string key, Func<CancellationToken, Task> operation, CancellationToken cancellationToken)
    {
        CheckClosed();
        using PoolWatch.WatchedCall call = _pool.Watch();
        for (int run = 1; ; run++)
        {
            try
            {
                await operation(cancellationToken).ConfigureAwait(false);
                return;
            }
            catch (KvException cause) when (!cancellationToken.IsCancellationRequested && IsOutage(cause))
            {
                // The client's own timeout also passes while the pool is starved.
                bool hasStarved = call.TakeStall() > _options?.OperationTimeout / 2;
                if (!hasStarved)
                {
                    Open(key, cause);
                    throw;
                }

                if (run == StarvedRunsMax || (cause.MaybeApplied && !HasIdempotentWrites))
                {
                    throw;
                }
            }
        }
    }

    /// <summary>Runs an operation for a limited time, to which the stalls of the thread pool are added.</summary>
    public async Task RunBrieflyAsync(
        string key, Func<CancellationToken, Task> operation, TimeSpan patience, CancellationToken cancellationToken)
    {
        const ConfigureAwaitOptions Quietly = ConfigureAwaitOptions.SuppressThrowing;
        using PoolWatch.WatchedCall call = _pool.Watch();
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        TimeSpan limit = _storeStarted.IsCompleted ? patience : Timeout.InfiniteTimeSpan;
        Task running = RunAsync(key, operation, ending.Token);
        await running.WaitAsync(limit, _clock, CancellationToken.None).ConfigureAwait(Quietly);
        while (!running.IsCompleted && call.TakeStall() is { Ticks: > 0 } stall)
        {
            await running.WaitAsync(stall, TimeProvider.System, CancellationToken.None).ConfigureAwait(Quietly);
        }

        if (!running.IsCompleted)
        {
            await ending.CancelAsync().ConfigureAwait(false);
            await running.ConfigureAwait(Quietly);
            if (!running.IsCompletedSuccessfully)
            {
                throw OnNoResponse(key, patience, isWrite: false);
            }
        }

        await running.ConfigureAwait(false);
    }

#pragma warning disable VSTHRD002 // For the interfaces of ASP.NET Core that are synchronous.
    /// <summary>Blocks for an operation, for as long as the client's own timeout allows.</summary>
    public void Run(string key, Func<CancellationToken, Task> operation)
    {
        CheckClosed();
        using var spare = new SpareThread();
        StartAsync(key, operation, CancellationToken.None).GetAwaiter().GetResult();
    }

    /// <summary>
    /// Blocks for an operation for a limited time, to which the stalls of the thread pool are added. The caller's own
    /// thread keeps the time: the client and all timers need the pool, whose threads may all be blocked here.
    /// </summary>
    public void RunBriefly(string key, Func<CancellationToken, Task> operation, TimeSpan patience, bool isWrite)
    {
        CheckClosed();
        using var spare = new SpareThread();
        using PoolWatch.WatchedCall call = _pool.Watch();
        using var ending = new CancellationTokenSource();
        long began = _clock.GetTimestamp();
        Task running = StartAsync(key, operation, ending.Token);

        // It never throws. The pool replaces a thread that blocks in Task.Wait sooner than any other.
        Task ended = running.ContinueWith(
            static one => one.Exception, CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously,
            TaskScheduler.Default);
        while (!ended.IsCompleted && _clock.GetElapsedTime(began) < patience)
        {
            ended.Wait(Tick);
            began = _storeStarted.IsCompleted ? began : _clock.GetTimestamp();
        }

        while (!ended.IsCompleted && call.TakeStall() is { Ticks: > 0 } stall)
        {
            ended.Wait(stall);
        }

        if (!running.IsCompleted)
        {
            ending.Cancel();
            throw OnNoResponse(key, patience, isWrite);
        }

        running.GetAwaiter().GetResult();
    }
#pragma warning restore VSTHRD002

    /// <summary>Rejects operations until the key can be read.</summary>
    public void Open(string key, Exception cause)
    {
        if (Interlocked.CompareExchange(ref _cause, cause, null) is null)
        {
            _ = ProbeAsync(key, cause);
        }
    }

    /// <summary>On the pool, so that no continuation waits for the caller's synchronization context.</summary>
    private Task StartAsync(string key, Func<CancellationToken, Task> operation, CancellationToken cancellationToken) =>
        Task.Run(() => RunAsync(key, operation, cancellationToken), cancellationToken);

    private void CheckClosed()
    {
        if (Volatile.Read(ref _cause) is { } cause)
        {
            throw new KvUnavailableException(
                $"the {kind} {name} is unavailable until the cluster responds again: {cause.Message}", cause);
        }
    }

    private KvException OnNoResponse(string key, TimeSpan patience, bool isWrite)
    {
        string message = $"the {kind} {name} got no response within {patience.TotalSeconds} s";
        KvException cause = isWrite ? new KvUndeterminedException(message) : new KvTimeoutException(message);
        Open(key, cause);
        return cause;
    }

    private async Task ProbeAsync(string key, Exception cause)
    {
        using var work = new BackgroundWork(client, kind, name);
        await work.BackOffAsync(cause, CancellationToken.None).ConfigureAwait(false);
        Task probing = work.RetryAsync(ReadAsync, BackgroundWork.MayPass, CancellationToken.None);
        await probing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Volatile.Write(ref _cause, null);
        if (probing.IsCompletedSuccessfully)
        {
            work.Report(cause: null);
        }

        // Callers see the latest cause, which names the stores that were tried.
        Task ReadAsync()
        {
            Volatile.Write(ref _cause, work.Failure);
            return client.ExistsAsync(key).AsTask();
        }
    }
}
