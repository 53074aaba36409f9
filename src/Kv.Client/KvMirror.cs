using System.Collections.Immutable;
using Kv.Client.Core;

namespace Kv.Client;

/// <summary>
/// A local copy of the keys with a prefix, which follows the cluster until it is disposed. In an outage it keeps its
/// rows, and expires none by itself. This type is thread-safe.
/// </summary>
public sealed class KvMirror : IAsyncDisposable
{
    private static readonly TimeSpan ConfirmInterval = TimeSpan.FromSeconds(30);

    private readonly Lock _lock = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly MirrorRows _next;
    private volatile ImmutableSortedDictionary<KvBytes, KeyValueEntry> _rows;
    private long _confirmedTicks;

    // Under the lock: the callers that wait for the next confirmation, and what ends a watch that is current.
    private TaskCompletionSource? _wanted;
    private CancellationTokenSource? _current;

    private KvMirror(long bytesMax)
    {
        _next = new MirrorRows(bytesMax);
        _rows = _next.Snapshot();
    }

    /// <summary>Occurs after <see cref="Rows"/> has changed. An exception of a handler ends the mirror.</summary>
    public event EventHandler? Changed;

    /// <summary>Gets an immutable copy of the rows, in key order, with their whole keys.</summary>
    public IReadOnlyDictionary<KvBytes, KeyValueEntry> Rows => _rows;

    /// <summary>Gets the time up to which the rows are known to be complete. It advances at least every 30 s.</summary>
    public DateTimeOffset ConfirmedAt => new(Volatile.Read(ref _confirmedTicks), TimeSpan.Zero);

    /// <summary>Gets a task that ends when the mirror stops following, with the reason if it has failed.</summary>
    public Task Completion { get; private set; } = Task.CompletedTask;

    /// <summary>Waits until the rows hold everything that was acknowledged before this call.</summary>
    /// <param name="cancellationToken">Cancels the wait, which otherwise lasts through an outage.</param>
    /// <exception cref="KvException">The mirror has failed.</exception>
    public Task SyncAsync(CancellationToken cancellationToken = default) =>
        WaitAsync(Request().Task, cancellationToken);

    /// <summary>Stops following. The rows stay readable.</summary>
    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await Completion.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    internal static async Task<KvMirror> OpenAsync(
        IKvClient client, KvRange range, long bytesMax, CancellationToken cancellationToken)
    {
        var mirror = new KvMirror(bytesMax);
        Task first = mirror.Request().Task;
        mirror.Completion = mirror.FollowAsync(client, range);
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

    /// <summary>Each watch resumes from the last cursor, and confirms the rows when it is current.</summary>
    private async Task FollowAsync(IKvClient client, KvRange range)
    {
        TimeProvider clock = KvLocks.ClockOf(client, KvLockOptions.Default);
        while (!_stop.IsCancellationRequested)
        {
            using var ending = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token);
            TaskCompletionSource? served;
            lock (_lock)
            {
                (served, _wanted) = (_wanted, null);
            }

            long began = clock.GetUtcNow().UtcTicks;
            try
            {
                await foreach (KvChanges batch in client
                    .WatchAsync(range, new KvWatchOptions { From = _next.Cursor }, ending.Token).ConfigureAwait(false))
                {
                    _next.Apply(batch);
                    if (batch.IsCurrent)
                    {
                        Publish(began, ending);
                        served?.TrySetResult();
                    }
                }
            }
            catch (OperationCanceledException) when (ending.IsCancellationRequested)
            {
                // The next watch follows.
            }
            finally
            {
                lock (_lock)
                {
                    _current = null;
                }
            }
        }
    }

    private void Publish(long confirmedTicks, CancellationTokenSource ending)
    {
        bool hasChanged = _rows != (_rows = _next.Snapshot());
        Volatile.Write(ref _confirmedTicks, confirmedTicks);
        lock (_lock)
        {
            if (_current is null)
            {
                _current = ending;
                ending.CancelAfter(_wanted is null ? ConfirmInterval : TimeSpan.Zero);
            }
        }

        if (hasChanged)
        {
            Changed?.Invoke(this, EventArgs.Empty);
        }
    }
}
