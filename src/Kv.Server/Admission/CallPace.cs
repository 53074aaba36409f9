// Owns how many calls of one port may have begun and not yet reached admission (Memory law). Kestrel allocates a call
// and its headers as it parses them, and puts the call into the thread pool's queue. So calls begin in rounds, and a
// round ends through that same queue, behind its calls. Thread-safe.
namespace Kv.Server.Admission;

/// <param name="queue">Adds work at the end of the pool's queue.</param>
internal sealed class CallPace(Action<IThreadPoolWorkItem> queue) : IThreadPoolWorkItem
{
    /// <summary>A call with the largest headers takes about 70 KiB.</summary>
    public const int RoundCalls = 128;

    private readonly Lock _lock = new();

    // At most one per connection (Queue law). While there is one, the end of the round is in the pool's queue.
    private readonly Queue<(int Count, TaskCompletionSource Turn)> _waiting = new();
    private int _begunCount;

    public static CallPace OnThreadPool() =>
        new(static work => ThreadPool.UnsafeQueueUserWorkItem(work, preferLocal: false));

    /// <summary>Completes when so many calls may begin. Connections are served in order.</summary>
    public Task WaitAsync(int count)
    {
        lock (_lock)
        {
            if (_waiting.Count == 0 && _begunCount < RoundCalls)
            {
                _begunCount += count;
                return Task.CompletedTask;
            }

            // The continuation has to run inside its round, not later on the pool.
            var turn = new TaskCompletionSource();
            _waiting.Enqueue((count, turn));
            if (_waiting.Count == 1)
            {
                queue(this);
            }

            return turn.Task;
        }
    }

    /// <summary>Begins the next round.</summary>
    public void Execute()
    {
        var turns = new List<TaskCompletionSource>();
        bool hasMore;
        lock (_lock)
        {
            _begunCount = 0;
            while (_begunCount < RoundCalls && _waiting.TryDequeue(out (int Count, TaskCompletionSource Turn) next))
            {
                _begunCount += next.Count;
                turns.Add(next.Turn);
            }

            hasMore = _waiting.Count > 0;
        }

        turns.ForEach(static turn => turn.SetResult());
        if (hasMore)
        {
            queue(this);
        }
    }
}
