// Owns the items of one first-in, first-out queue.
using Kv.Base;

namespace Kv.Raft;

/// <summary>
/// A queue that mostly has one item or none. That one lies inside the queue's owner, so it costs no cache miss of its
/// own. A mutable struct: keep it in a field, and never copy it.
/// </summary>
internal struct ShortQueue<T>
    where T : struct
{
    private T _first;

    // The other items begin at _restStart.
    private List<T>? _rest;
    private int _restStart;

    public int Count { get; private set; }

    public T this[int place]
    {
        readonly get
        {
            Invariant.Require(place < Count);
            return place == 0 ? _first : _rest![_restStart + place - 1];
        }

        set
        {
            Invariant.Require(place < Count);
            if (place == 0)
            {
                _first = value;
            }
            else
            {
                _rest![_restStart + place - 1] = value;
            }
        }
    }

    public void Enqueue(T item)
    {
        if (Count++ == 0)
        {
            _first = item;
        }
        else
        {
            (_rest ??= []).Add(item);
        }
    }

    public T Dequeue()
    {
        T first = this[0];
        if (--Count > 0)
        {
            _first = _rest![_restStart++];
            if (2 * _restStart >= _rest.Count)
            {
                _rest.RemoveRange(0, _restStart);
                _restStart = 0;
            }
        }

        return first;
    }
}
