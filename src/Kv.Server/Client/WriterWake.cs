// Owns the sleep of a stream's writer. It continues on the thread that woke it if that gathers its wakes, and otherwise
// on the pool.
using System.Threading.Tasks.Sources;

namespace Kv.Server.Client;

internal sealed class WriterWake : IValueTaskSource, IThreadPoolWorkItem
{
    private const int Awake = 0;
    private const int Woken = 1;
    private const int Asleep = 2;

    private ManualResetValueTaskSourceCore<bool> _source;
    private int _state;

    /// <summary>Never completes at once: a writer that stays busy has to give its thread back.</summary>
    public ValueTask WaitAsync()
    {
        _source.Reset();
        return new ValueTask(this, _source.Version);
    }

    /// <summary>Ends the present wait, or else the next. Any thread may call it.</summary>
    public void Set()
    {
        if (Interlocked.Exchange(ref _state, Woken) == Asleep && !Hosting.OwnWakes.TryAdd(this))
        {
            ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
        }
    }

    public void Execute()
    {
        Interlocked.Exchange(ref _state, Awake);
        _source.SetResult(true);
    }

    public void GetResult(short token) => _source.GetResult(token);

    public ValueTaskSourceStatus GetStatus(short token) => _source.GetStatus(token);

    public void OnCompleted(
        Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags)
    {
        _source.OnCompleted(continuation, state, token, flags);
        if (Interlocked.CompareExchange(ref _state, Asleep, Awake) == Woken)
        {
            ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
        }
    }
}
