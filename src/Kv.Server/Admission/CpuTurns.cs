// Owns the order in which calls that need much CPU time get the thread pool (Share law). The pool also carries small
// requests and the heartbeats of stores, and serves its queue in order. So these calls wait here, where tenants take
// turns, and only one of them at a time is in the pool's queue. Thread-safe.
using Kv.Store.Sharing;

namespace Kv.Server.Admission;

internal sealed class CpuTurns : IThreadPoolWorkItem
{
    // Bounded by the memory that each waiting call has reserved (Queue law).
    private readonly FairMailbox<TaskCompletionSource> _waiting = new(int.MaxValue, static () => { });
    private readonly Action<IThreadPoolWorkItem> _queue;
    private int _count;

    /// <param name="queue">Adds work at the end of the pool's queue.</param>
    public CpuTurns(Action<IThreadPoolWorkItem> queue) => _queue = queue;

    public static CpuTurns OnThreadPool() =>
        new(static work => ThreadPool.UnsafeQueueUserWorkItem(work, preferLocal: false));

    /// <summary>The turn lasts until the caller awaits something else.</summary>
    public Task WaitAsync(Tenant tenant)
    {
        // The continuation has to run inside the turn, not later on the pool.
        var turn = new TaskCompletionSource();
        bool isPosted = _waiting.TryPost(tenant, turn);
        Base.Invariant.Require(isPosted);
        if (Interlocked.Increment(ref _count) == 1)
        {
            _queue(this);
        }

        return turn.Task;
    }

    public void Execute() => _waiting.Serve(Run, countMax: 1);

    private void Run(TaskCompletionSource turn)
    {
        // First, so that an idle thread can take the next turn meanwhile.
        if (Interlocked.Decrement(ref _count) > 0)
        {
            _queue(this);
        }

        turn.SetResult();
    }
}
