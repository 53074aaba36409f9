using System.Collections.Immutable;
using Kv.Client.Core;
using Microsoft.Extensions.Logging;

namespace Kv.Client;

/// <summary>
/// A local copy of the keys with a prefix, which follows the cluster until it is disposed. Through an outage or a
/// denial it keeps its rows, expires none by itself, and then resumes. This type is thread-safe.
/// </summary>
public sealed class KvMirror : IAsyncDisposable
{
    internal const long BytesMaxDefault = 256 << 20;

    private static readonly TimeSpan ConfirmInterval = TimeSpan.FromSeconds(30);

    private readonly Lock _lock = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly IKvClient _client;
    private readonly KvRange _range;
    private readonly BackgroundWork _work;
    private readonly MirrorRows _next;
    private volatile ImmutableSortedDictionary<KvBytes, KeyValueEntry> _rows;
    private long _confirmedTicks;

    // Under the lock: the callers that wait for the next confirmation, and what ends a watch that is current.
    private TaskCompletionSource? _wanted;
    private CancellationTokenSource? _current;

    private KvMirror(IKvClient client, KvBytes prefix, long bytesMax, string kind)
    {
        _client = client;
        _range = KvRange.Prefix(prefix.ToArray());
        _work = new BackgroundWork(client, kind, KeyText.Of(prefix.Span));
        _next = new MirrorRows(bytesMax);
        _rows = _next.Snapshot();
    }

    /// <summary>Occurs after <see cref="Rows"/> has changed. An exception of a handler ends the mirror.</summary>
    public event EventHandler? Changed;

    /// <summary>Occurs after <see cref="LacksRight"/> has changed.</summary>
    internal event EventHandler? RightChanged;

    /// <summary>Gets an immutable copy of the rows, in key order, with their whole keys.</summary>
    public IReadOnlyDictionary<KvBytes, KeyValueEntry> Rows => _rows;

    /// <summary>Gets the time up to which the rows are known to be complete. It advances at least every 30 s.</summary>
    public DateTimeOffset ConfirmedAt => new(Volatile.Read(ref _confirmedTicks), TimeSpan.Zero);

    /// <summary>Gets why the mirror does not follow the cluster now; null = it does.</summary>
    public Exception? Failure => _work.Failure;

    /// <summary>Gets a task that ends when the mirror stops following, with the reason if it has failed.</summary>
    public Task Completion { get; private set; } = Task.CompletedTask;

    /// <summary>Whether its user was last found to lack the right for its keys.</summary>
    internal bool LacksRight { get; private set; }

    /// <summary>A right that its user has never had is no failure.</summary>
    private bool IsOptional { get; init; }

    /// <summary>Waits until the rows hold everything that was acknowledged before this call.</summary>
    /// <param name="cancellationToken">Cancels the wait, which otherwise lasts through an outage.</param>
    /// <exception cref="KvException">The mirror was denied or has failed, or the cluster was replaced.</exception>
    public Task SyncAsync(CancellationToken cancellationToken = default) =>
        WaitAsync(Request().Task, cancellationToken);

    /// <summary>Stops following. The rows stay readable.</summary>
    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await Completion.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _work.Dispose();
    }

    /// <summary>Returns at once. The task ends with the first copy of the rows, or with the first failure.</summary>
    internal static (KvMirror Mirror, Task First) Start(
        IKvClient client, KvBytes prefix, long bytesMax, string kind, bool isOptional = false)
    {
        var mirror = new KvMirror(client, prefix, bytesMax, kind) { IsOptional = isOptional };
        Task first = mirror.Request().Task;
        mirror.Completion = mirror.RunAsync();
        return (mirror, first);
    }

    internal static async Task<KvMirror> OpenAsync(
        IKvClient client, KvBytes prefix, long bytesMax, string kind, CancellationToken cancellationToken)
    {
        // A watch would wait for an unavailable cluster.
        await client.ExistsAsync(prefix.IsEmpty ? new byte[1] : prefix.Memory, options: null, cancellationToken)
            .ConfigureAwait(false);
        (KvMirror mirror, Task first) = Start(client, prefix, bytesMax, kind);
        try
        {
            await mirror.WaitAsync(first, cancellationToken).ConfigureAwait(false);
            return mirror;
        }
        catch
        {
            await mirror.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    private TaskCompletionSource Request()
    {
        lock (_lock)
        {
            _current?.CancelAfter(TimeSpan.Zero);
            return _wanted ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        }
    }

    private async Task WaitAsync(Task confirmed, CancellationToken cancellationToken)
    {
        await Task.WhenAny(confirmed, Completion).Unwrap().WaitAsync(cancellationToken).ConfigureAwait(false);
        ObjectDisposedException.ThrowIf(!confirmed.IsCompleted, this);
    }

    private async Task RunAsync()
    {
        try
        {
            while (!_stop.IsCancellationRequested)
            {
                await _work.RetryAsync(FollowAsync, BackgroundWork.MayPass, _stop.Token).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException) when (_stop.IsCancellationRequested)
        {
            // It was disposed between two attempts.
        }
    }

    /// <summary>Each watch resumes from the last cursor, and confirms the rows when it is current.</summary>
    private async Task FollowAsync()
    {
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token);
        TaskCompletionSource? served;
        lock (_lock)
        {
            served = _wanted;
            _wanted = null;
        }

        long began = KvLocks.ClockOf(_client, KvLockOptions.Default).GetUtcNow().UtcTicks;
        var options = new KvWatchOptions { From = _next.Cursor, OnStall = _work.Report };
        try
        {
            await foreach (KvChanges batch in _client.WatchAsync(_range, options, ending.Token).ConfigureAwait(false))
            {
                _next.Apply(batch);
                if (batch.IsCurrent)
                {
                    Publish(began, ending);
                    served?.TrySetResult();
                }
            }

            // The watch of a test double may end.
            await Task.Delay(Timeout.InfiniteTimeSpan, ending.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (ending.IsCancellationRequested)
        {
            // The next watch follows.
        }
        catch (KvException cause)
        {
            bool lacksRight = cause is KvAccessDeniedException { IsUnauthenticated: false };
            SetLacksRight(LacksRight || lacksRight);
            served?.TrySetException(cause);
            if (!lacksRight || !IsOptional || ConfirmedAt != default)
            {
                throw;
            }

            _work.Report(cause: null);
            await Pause.ForAsync(ConfirmInterval, TimeProvider.System, _stop.Token).ConfigureAwait(false);
        }
        finally
        {
            lock (_lock)
            {
                _current = null;
            }
        }
    }

    private void SetLacksRight(bool lacksRight)
    {
        if (lacksRight == LacksRight)
        {
            return;
        }

        LacksRight = lacksRight;
        RightChanged?.Invoke(this, EventArgs.Empty);
        if (lacksRight && IsOptional)
        {
            _work.Log?.LogWarning("the user lacks the right read for the {Mirror}", _work);
        }
    }

    private void Publish(long confirmedTicks, CancellationTokenSource ending)
    {
        ImmutableSortedDictionary<KvBytes, KeyValueEntry> rows = _next.Snapshot();
        bool hasChanged = rows != _rows;
        _rows = rows;
        Volatile.Write(ref _confirmedTicks, confirmedTicks);
        lock (_lock)
        {
            if (_current is null)
            {
                _work.Report(cause: null);
                _current = ending;
                ending.CancelAfter(_wanted is null ? ConfirmInterval : TimeSpan.Zero);
            }
        }

        SetLacksRight(false);
        if (hasChanged)
        {
            Changed?.Invoke(this, EventArgs.Empty);
        }
    }
}
