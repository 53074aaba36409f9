using System.Collections.Concurrent;

namespace Kv.Server.Logging;

/// <summary>The newest items of a kind. Thread-safe.</summary>
internal sealed class Recent<T>(int countMax)
{
    private readonly ConcurrentQueue<T> _items = new();
    private long _addedCount;

    public void Add(T item)
    {
        _items.Enqueue(item);
        if (Interlocked.Increment(ref _addedCount) > countMax)
        {
            _items.TryDequeue(out _);
        }
    }

    /// <summary>Oldest first.</summary>
    public IEnumerable<T> Last(int count) => _items.ToArray().TakeLast(count);
}
