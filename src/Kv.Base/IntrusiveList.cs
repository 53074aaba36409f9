// Owns a doubly linked list that is linked through its items, so that any of them leaves in constant time.
namespace Kv.Base;

/// <summary>It is in at most one list at a time.</summary>
public abstract class ListItem<T>
    where T : ListItem<T>
{
    public IntrusiveList<T>? List { get; internal set; }

    public T? PreviousInList { get; internal set; }

    public T? NextInList { get; internal set; }
}

public class IntrusiveList<T>
    where T : ListItem<T>
{
    public T? First { get; private set; }

    public T? Last { get; private set; }

    public int Count { get; private set; }

    public void Add(T item)
    {
        Invariant.Require(item.List is null);
        item.List = this;
        item.PreviousInList = Last;
        item.NextInList = null;
        if (Last is null)
        {
            First = item;
        }
        else
        {
            Last.NextInList = item;
        }

        Last = item;
        Count++;
    }

    public void AddFirst(T item)
    {
        Invariant.Require(item.List is null);
        item.List = this;
        item.NextInList = First;
        First?.PreviousInList = item;
        First = item;
        Last ??= item;
        Count++;
    }

    public void Remove(T item)
    {
        Invariant.Require(item.List == this);
        if (item.PreviousInList is null)
        {
            First = item.NextInList;
        }
        else
        {
            item.PreviousInList.NextInList = item.NextInList;
        }

        if (item.NextInList is null)
        {
            Last = item.PreviousInList;
        }
        else
        {
            item.NextInList.PreviousInList = item.PreviousInList;
        }

        item.List = null;
        item.PreviousInList = null;
        item.NextInList = null;
        Count--;
    }

    /// <summary>Takes all items out, in order.</summary>
    public void MoveTo(List<T> destination)
    {
        while (First is { } item)
        {
            Remove(item);
            destination.Add(item);
        }
    }
}
