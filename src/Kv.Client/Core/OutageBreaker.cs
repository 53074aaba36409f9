// Owns whether one integration, such as a cache, uses the cluster: it is a circuit breaker. An outage or a missing
// response opens it, and operations then fail at once. A read in the background closes it again. Thread-safe.
namespace Kv.Client.Core;

/// <param name="client">Runs the read that closes the breaker, and has the clock.</param>
/// <param name="kind">The metric's label, such as output cache.</param>
/// <param name="name">The integration's prefix.</param>
internal sealed class OutageBreaker(IKvClient client, string kind, string name)
{
    private const int BurstItemsMin = 32;

    /// <summary>Longer than a failover.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan BurstTimeMax = TimeSpan.FromSeconds(30);

    private readonly TimeProvider _clock = KvLocks.ClockOf(client, KvLockOptions.Default);
    private readonly Task _storeStarted = KvClient.Inside(client)?.Options.StoreStarted ?? Task.CompletedTask;

    // Null = closed.
    private Exception? _cause;

    private long _burstSeenAt = long.MinValue;

    public bool IsOpen => Volatile.Read(ref _cause) is not null;

    /// <summary>Whether the cluster does not respond. A full disk is a response, and leaves reads working.</summary>
    public static bool IsOutage(Exception cause) =>
        BackgroundWork.IsOutage(cause) && cause.GetBaseException() is not (KvDiskFullException or KvReadOnlyException);

    /// <summary>Runs an operation on the key, for as long as the client's own timeout allows.</summary>
    public async Task RunAsync(string key, Func<CancellationToken, Task> operation, CancellationToken cancellationToken)
    {
        CheckClosed();
        try
        {
            await operation(cancellationToken).ConfigureAwait(false);
        }
        catch (KvException cause) when (!cancellationToken.IsCancellationRequested && IsOutage(cause))
        {
            Open(key, cause);
            throw;
        }
    }

    /// <summary>Runs an operation whose caller has a fallback, for at most <see cref="Patience"/>.</summary>
    public async Task RunBrieflyAsync(
        string key, Func<CancellationToken, Task> operation, CancellationToken cancellationToken)
    {
        using var patience =
            new CancellationTokenSource(_storeStarted.IsCompleted ? Patience : Timeout.InfiniteTimeSpan, _clock);
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(patience.Token, cancellationToken);
        try
        {
            await RunAsync(key, operation, ending.Token).ConfigureAwait(false);
        }
        catch (Exception) when (patience.IsCancellationRequested)
        {
            throw OnNoResponse(key, isWrite: false);
        }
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
    /// Blocks for an operation, for at most <see cref="Patience"/> after a burst of callers. The caller's own thread
    /// keeps the time: the client and all timers need the thread pool, whose threads may all be blocked here.
    /// </summary>
    public void RunBriefly(string key, Func<CancellationToken, Task> operation, bool isWrite)
    {
        CheckClosed();
        using var spare = new SpareThread();
        using var ending = new CancellationTokenSource();
        long began = _clock.GetTimestamp();
        if (ThreadPool.PendingWorkItemCount >= BurstItemsMin)
        {
            Volatile.Write(ref _burstSeenAt, began);
        }

        Task running = StartAsync(key, operation, ending.Token);
        TimeSpan left = Patience;
        while (Task.WaitAny([running], left) < 0)
        {
            began = _storeStarted.IsCompleted ? began : _clock.GetTimestamp();
            left = TimeLeft(began);
            if (left <= TimeSpan.Zero)
            {
                ending.Cancel();
                _ = running.ContinueWith(static abandoned => abandoned.Exception, TaskScheduler.Default);
                throw OnNoResponse(key, isWrite);
            }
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

    /// <summary>
    /// The client waits in the pool's queue behind a burst, and that time says nothing about the cluster.
    /// </summary>
    private TimeSpan TimeLeft(long began)
    {
        bool mayExtend = _clock.GetElapsedTime(began) < BurstTimeMax;
        long since = mayExtend ? Math.Max(began, Volatile.Read(ref _burstSeenAt)) : began;
        return Patience - _clock.GetElapsedTime(since);
    }

    private void CheckClosed()
    {
        if (Volatile.Read(ref _cause) is { } cause)
        {
            throw new KvUnavailableException(
                $"the {kind} {name} is unavailable until the cluster responds again: {cause.Message}", cause);
        }
    }

    private KvException OnNoResponse(string key, bool isWrite)
    {
        string message = $"the {kind} {name} got no response within {Patience.TotalSeconds} s";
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
