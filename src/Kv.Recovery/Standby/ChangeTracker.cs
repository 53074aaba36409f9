using Kv.Client;

namespace Kv.Recovery.Standby;

/// <summary>
/// Watches the primary in the background, and marks what changes. It goes on while a step is sent, because the primary
/// keeps recent changes only briefly. Beyond its memory it is overrun: it forgets all marks, and stops. Used by one
/// caller at a time.
/// </summary>
/// <param name="primary">The cluster to watch.</param>
/// <param name="from">The cursor of the last step; null = from now.</param>
/// <param name="markBytesMax">The memory of the marks.</param>
internal sealed class ChangeTracker(IPrimary primary, KvCursor? from, long markBytesMax) : IAsyncDisposable
{
    private readonly Lock _lock = new();
    private ChangeMarks _marks = new(markBytesMax);
    private CancellationTokenSource? _stop;
    private Task _following = Task.CompletedTask;
    private volatile KvCursor? _cursor = from;
    private volatile bool _isOverrun;

    public bool IsFollowing => !_following.IsCompleted;

    /// <summary>The cluster that the watch has reached.</summary>
    public ulong ClusterId => _cursor?.ClusterId ?? 0;

    public bool HasMarks
    {
        get
        {
            lock (_lock)
            {
                return _isOverrun || !_marks.IsEmpty;
            }
        }
    }

    /// <summary>
    /// Returns when every write that was acknowledged before the call is marked, or the tracker is overrun. A new watch
    /// waits for the intents of committed transactions, which a view shows before the feed does.
    /// </summary>
    public async Task SyncAsync(CancellationToken cancellationToken)
    {
        await DisposeAsync();
        if (_isOverrun)
        {
            return;
        }

        _stop = new CancellationTokenSource();
        var current = new TaskCompletionSource();
        _following = FollowAsync(current, _stop.Token);
        await current.Task.WaitAsync(cancellationToken);
    }

    /// <summary>Adds the marks to <paramref name="target"/>, and forgets them.</summary>
    public void MoveTo(ChangeMarks target)
    {
        lock (_lock)
        {
            TryCopyTo(target);
            _marks = new ChangeMarks(markBytesMax);
        }
    }

    /// <summary>Adds the marks to <paramref name="target"/>, and keeps them. False = some are missing.</summary>
    public bool TryCopyTo(ChangeMarks target)
    {
        lock (_lock)
        {
            _isOverrun |= target.IsFull;
            if (!_isOverrun)
            {
                target.Add(_marks);
            }

            return !_isOverrun;
        }
    }

    public async ValueTask DisposeAsync()
    {
#pragma warning disable CA1849, MA0042, VSTHRD103 // CancelAsync would leave the simulator's thread.
        _stop?.Cancel();
#pragma warning restore CA1849, MA0042, VSTHRD103
        await _following;
        _stop?.Dispose();
        _stop = null;
    }

    private void Mark(KvChanges batch)
    {
        lock (_lock)
        {
            _marks.Add(batch.Response.Changes);
            _cursor = batch.Cursor;
            if (_marks.IsFull)
            {
                _isOverrun = true;
                _marks = new ChangeMarks(markBytesMax);
            }
        }
    }

    private async Task FollowAsync(TaskCompletionSource current, CancellationToken stop)
    {
        try
        {
            await foreach (KvChanges batch in primary.WatchAsync(_cursor, stop))
            {
                Mark(batch);
                if (batch.IsCurrent || _isOverrun)
                {
                    current.TrySetResult();
                }

                if (_isOverrun)
                {
                    return;
                }
            }
        }
        catch (Exception cause)
        {
            // After the watch was current, the next sync meets the cause again.
            current.TrySetException(cause);
        }
    }
}
