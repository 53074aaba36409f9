// Owns the reads of one worker. While it finds jobs it scans the lanes in turn. When they are empty it waits on a
// watch, which it ends again under load: a busy worker would only be told of the other workers' jobs.
using System.Threading.Channels;
using Kv.Client.Core;

namespace Kv.Client.Queues;

internal sealed class JobFinder(
    KvQueue queue, JobBoard board, int concurrency, BackgroundWork reads, BackgroundWork writes) : IAsyncDisposable
{
    /// <summary>The watch ends after so many changes during which the worker was never idle.</summary>
    private const int BusyChangesMax = 1_000;

    private readonly int _pageRows = Math.Clamp(concurrency, 16, 256);
    private readonly Channel<bool> _wake = Channel.CreateBounded<bool>(1);
    private readonly CancellationTokenSource _closed = new();
    private Task _watch = Task.CompletedTask;

    // The watch writes these three.
    private volatile bool _hasWatch;
    private volatile bool _isWatched;
    private int _busyChanges;

    /// <summary>Waits for a job, through outages. One call runs at a time.</summary>
    public async ValueTask<OfferedJob> NextAsync(CancellationToken stop)
    {
        for (int emptyScans = 0; ; emptyScans++)
        {
            stop.ThrowIfCancellationRequested();
            if (board.Take() is { } job)
            {
                return job;
            }

            try
            {
                // Far from the cluster, the first lane is due again before the last one is scanned.
                if (emptyScans >= QueueKeys.LaneCount)
                {
                    await StartWatchAsync().ConfigureAwait(false);
                }

                await (board.BeginScan(_isWatched) is { } lane ? ScanAsync(lane, stop) : WaitAsync(stop))
                    .ConfigureAwait(false);
            }
            catch (KvException cause) when (BackgroundWork.MayPass(cause))
            {
                board.OnOutage(TimeSpan.MaxValue);
                board.ScanAll();
                await reads.BackOffAsync(cause, stop).ConfigureAwait(false);
            }
        }
    }

    public void Wake() => _wake.Writer.TryWrite(true);

    public async ValueTask DisposeAsync()
    {
        await _closed.CancelAsync().ConfigureAwait(false);
        await _watch.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _closed.Dispose();
    }

    private async Task ScanAsync(int lane, CancellationToken stop)
    {
        KvPage page;
        do
        {
            // In real time, since a test's clock may jump.
            long began = TimeProvider.System.GetTimestamp();
            page = await queue.Client.ScanPageAsync(
                queue.Keys.Lane(lane), board.PositionOf(lane), _pageRows, cancellationToken: stop)
                .ConfigureAwait(false);
            board.OnOutage(TimeProvider.System.GetElapsedTime(began));
        }
        while (board.OnPage(lane, page));
        reads.Report(cause: null);
    }

    private async Task WaitAsync(CancellationToken stop)
    {
        Volatile.Write(ref _busyChanges, 0);
        if (board.IsEmpty)
        {
            // Other workers have done the jobs that this one failed to claim.
            writes.Report(cause: null);
        }

        await StartWatchAsync().ConfigureAwait(false);
        using ITimer timer =
            queue.Clock.CreateTimer(_ => Wake(), null, board.UntilNextScan(), Timeout.InfiniteTimeSpan);

        // A test's clock may have jumped before the timer was set.
        if (board.UntilNextScan() > TimeSpan.Zero)
        {
            await _wake.Reader.ReadAsync(stop).ConfigureAwait(false);
        }
    }

    private async Task StartWatchAsync()
    {
        if (!_hasWatch)
        {
            await Interlocked.Exchange(ref _watch, Task.CompletedTask).ConfigureAwait(false);
            Volatile.Write(ref _busyChanges, 0);
            _hasWatch = true;
            _watch = WatchAsync();
        }
    }

    private async Task WatchAsync()
    {
        try
        {
            await foreach (KvChanges changes in queue.Client
                .WatchAsync(queue.Keys.All, new KvWatchOptions { FromNow = true }, _closed.Token).ConfigureAwait(false))
            {
                if (Interlocked.Add(ref _busyChanges, changes.Count) > BusyChangesMax)
                {
                    return;
                }

                if (changes.IsCurrent && !_isWatched)
                {
                    // Scans find the jobs from before the watch.
                    _isWatched = true;
                    board.ScanAll();
                }

                board.OnChanges(changes);
                Wake();
            }
        }
        finally
        {
            _isWatched = false;
            _hasWatch = false;
            board.ScanAll();
            Wake();
        }
    }
}
