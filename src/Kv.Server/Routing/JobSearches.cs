// Owns the searches of the queues whose workers poll this store. Each counts as one watch of the user who has begun it.
// Losing one only delays the takeover of a dead worker's jobs. Thread-safe.
using Kv.Client.Queues;
using Kv.Protocol.V1;
using Kv.Protocol.Watching;
using Kv.Server.Client;

namespace Kv.Server.Routing;

internal sealed class JobSearches(StoreClient client, TimeProvider clock)
{
    /// <summary>A search ends after a whole such time without a poll.</summary>
    private static readonly TimeSpan IdleTime = TimeSpan.FromSeconds(30);

    private readonly Lock _lock = new();
    private readonly Dictionary<string, Entry> _byQueue = [];

    /// <summary>Returns the first jobs that are found; none = the patience has ended.</summary>
    public async Task<List<OfferedJob>> PollAsync(RoutedCall call, string queue, int count, CancellationToken patience)
    {
        // A worker reads and writes all keys of its queue.
        var keys = new QueueKeys(queue);
        var all = KeyInterval.Of(keys.All.Start.Span, keys.All.End.Span);
        await call.AdmitAsync(new Request { Scan = new() { StartKey = all.Start, EndKey = all.End } });
        await call.AdmitAsync(new Request { Write = new() { Mutations = { new Mutation { Key = all.Start } } } });
        Entry entry = Enter(call, queue);
        try
        {
            // The search waits through outages, and reads any site. This read shows that another store would do better.
            await call.GetAsync(new Request { Get = new GetCommand { Key = all.Start, ExistsOnly = true } });
            return await entry.Search.TakeAsync(count, patience);
        }
        catch (OperationCanceledException) when (patience.IsCancellationRequested)
        {
            return [];
        }
        finally
        {
            lock (_lock)
            {
                (entry.PollCount, entry.WasUsed) = (entry.PollCount - 1, true);
            }
        }
    }

    /// <summary>Null = no worker of the queue polls this store.</summary>
    public JobSearch? Find(string queue)
    {
        lock (_lock)
        {
            return _byQueue.GetValueOrDefault(queue)?.Search;
        }
    }

    private Entry Enter(RoutedCall call, string queue)
    {
        lock (_lock)
        {
            if (_byQueue.GetValueOrDefault(queue) is not { Search.HasFailed: false } entry)
            {
                var jobs = new KvQueue(client.Client, queue);
                Action? ended = call.User.BeginWatch(call.Port.Admission.Shares.Watches, out RegionError? limited);
                GatewayException.ThrowIf(limited);
                _byQueue[queue] = entry = new Entry(new JobSearch(jobs, clock));
                _ = EndWhenIdleAsync(queue, entry, ended!);
            }

            entry.PollCount++;
            return entry;
        }
    }

    private async Task EndWhenIdleAsync(string queue, Entry entry, Action ended)
    {
        do
        {
            await Task.Delay(IdleTime, clock, CancellationToken.None);
        }
        while (!TryRemove(queue, entry));

        ended();
        await entry.Search.DisposeAsync();
    }

    private bool TryRemove(string queue, Entry entry)
    {
        lock (_lock)
        {
            bool isIdle = entry is { PollCount: 0, WasUsed: false };
            entry.WasUsed = false;
            if (isIdle && _byQueue.GetValueOrDefault(queue) == entry)
            {
                _byQueue.Remove(queue);
            }

            return isIdle;
        }
    }

    private sealed class Entry(JobSearch search)
    {
        public JobSearch Search => search;

        public int PollCount { get; set; }

        public bool WasUsed { get; set; }
    }
}
