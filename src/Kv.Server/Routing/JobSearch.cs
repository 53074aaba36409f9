// Owns the search for the jobs of one queue, which all its workers at this store share. It is the .NET worker's search,
// and only a hint: a worker claims what it was offered in a call of its own, at any store. So a frozen worker, or a
// response that is lost, costs a job no attempt. Thread-safe.
using System.Collections.Concurrent;
using Kv.Client;
using Kv.Client.Core;
using Kv.Client.Queues;

namespace Kv.Server.Routing;

internal sealed class JobSearch : IAsyncDisposable
{
    public const int OffersMax = 256;

    private const int PageRows = 64;

    /// <summary>After this time, a job that its worker has not claimed is offered again.</summary>
    private static readonly TimeSpan OfferTime = TimeSpan.FromSeconds(1);

    /// <summary>A poll that has a job waits so long for the scans of further lanes.</summary>
    private static readonly TimeSpan GatherTime = TimeSpan.FromMilliseconds(3);

    private readonly TimeProvider _clock;
    private readonly JobBoard _board;
    private readonly JobFinder _finder;
    private readonly BackgroundWork _reads;
    private readonly SemaphoreSlim _turn = new(1);
    private readonly CancellationTokenSource _closed = new();
    private readonly ConcurrentDictionary<KvBytes, OfferedJob> _offered = [];

    /// <summary>It outlives the poll that has begun it, since a canceled scan would leave its lane out.</summary>
    private Task<OfferedJob>? _next;

    public JobSearch(KvQueue queue, TimeProvider clock)
    {
        _clock = clock;
        _board = new JobBoard(queue.Keys, new KvWorkerOptions { Concurrency = OffersMax }, clock)
        {
            DropsPayloads = true,
        };
        _reads = new BackgroundWork(queue.Client, "queue reader", queue.Name);
        _finder = new JobFinder(queue, _board, PageRows, _reads, writes: _reads);
    }

    /// <summary>Whether its client has stopped.</summary>
    public bool HasFailed => _next?.IsFaulted == true;

    /// <summary>Waits for at least one job. The polls are served in the order of their arrival.</summary>
    public async Task<List<OfferedJob>> TakeAsync(int count, CancellationToken patience)
    {
        await _turn.WaitAsync(patience);
        try
        {
            List<OfferedJob> jobs = [await FindAsync().WaitAsync(patience)];
            _next = null;
            Task? gathered = null;
            while (jobs.Count < count)
            {
                Task<OfferedJob> next = FindAsync();
                if (!next.IsCompleted && _board.UntilNextScan() == TimeSpan.Zero)
                {
                    await Task.WhenAny(next, gathered ??= Task.Delay(GatherTime, _clock, CancellationToken.None));
                }

                if (!next.IsCompletedSuccessfully)
                {
                    break;
                }

                jobs.Add(await next);
                _next = null;
            }

            jobs.ForEach(job => _offered[job.Row.Key] = job);
            _ = EndOffersAsync(jobs);
            return jobs;
        }
        finally
        {
            _turn.Release();
        }
    }

    /// <summary>Another store's worker was faster, so this search continues in another lane.</summary>
    public void OnMissed(KvBytes key)
    {
        if (_offered.TryRemove(key, out OfferedJob? job))
        {
            End(job, JobOutcome.Missed);
        }
    }

    /// <summary>The cluster has failed a claim. It may have done the same to others' renewals.</summary>
    public void OnOutage() => _board.OnOutage(TimeSpan.MaxValue);

    /// <summary>No poll may be in progress.</summary>
    public async ValueTask DisposeAsync()
    {
        await _closed.CancelAsync();
        await (_next ?? Task.CompletedTask).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _finder.DisposeAsync();
        _reads.Dispose();
        _turn.Dispose();
        _closed.Dispose();
    }

    private Task<OfferedJob> FindAsync() => _next ??= _finder.NextAsync(_closed.Token).AsTask();

    private async Task EndOffersAsync(List<OfferedJob> jobs)
    {
        await Task.Delay(OfferTime, _clock, CancellationToken.None);
        foreach (OfferedJob job in jobs.Where(job => _offered.TryRemove(new(job.Row.Key, job))))
        {
            End(job, JobOutcome.Lost);
        }
    }

    private void End(OfferedJob job, JobOutcome outcome)
    {
        if (!_board.TryDropTaken(job))
        {
            _board.OnEnded(job, outcome);
        }

        _finder.Wake();
    }
}
