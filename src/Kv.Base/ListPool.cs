namespace Kv.Base;

/// <summary>
/// Empty lists for one loop. A list that was just returned is still in the processor's cache, which a new one, or one
/// of each region, is not. Returning a list is optional.
/// </summary>
public sealed class ListPool<T>
{
    private const int ListsMax = 1_024;
    private const int FirstCapacity = 2;
    private const int CapacityMax = 16;

    private readonly Stack<List<T>> _free = new();

    public List<T> Rent() => _free.TryPop(out List<T>? list) ? list : new List<T>(FirstCapacity);

    /// <summary>Only the last reader may return a list. Anything that is no list is ignored.</summary>
    public void Return(IReadOnlyList<T> rented)
    {
        if (rented is List<T> { Capacity: <= CapacityMax } list && _free.Count < ListsMax)
        {
            list.Clear();
            _free.Push(list);
        }
    }
}
