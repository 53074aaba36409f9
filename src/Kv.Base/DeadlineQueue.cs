// Owns the order of all work that waits with a deadline (Deadline law). The oldest goes first, or the newest while the
// oldest is short of time: served in their order, all would then be late. Nothing is dropped here, so a burst that can
// complete does. Pure.
namespace Kv.Base;

public abstract class DeadlineItem<T> : ListItem<T>
    where T : DeadlineItem<T>
{
    public abstract Instant Deadline { get; }

    /// <summary>The whole time that it had.</summary>
    public abstract long TimeoutMs { get; }
}

public sealed class DeadlineQueue<T> : IntrusiveList<T>
    where T : DeadlineItem<T>
{
    /// <summary>In this last part of its timeout, an item is short of time even if its work is quick.</summary>
    private const int LastPart = 8;

    public void Enqueue(T item, Instant now)
    {
        if (Last is { } newest && IsOld(item, now) && !IsOld(newest, now))
        {
            // A retry must not hide the newest item.
            AddFirst(item);
        }
        else
        {
            Add(item);
        }
    }

    /// <summary>The item to serve next; null = none that waits could finish in time.</summary>
    /// <param name="workMs">What an item takes once it is served.</param>
    /// <param name="now">The time.</param>
    public T? Peek(long workMs, Instant now)
    {
        if (this is not { First: { } oldest, Last: { } newest })
        {
            return null;
        }

        bool isShortOfTime = oldest.Deadline.MsSince(now) < (2 * workMs) + (oldest.TimeoutMs / LastPart);
        T next = isShortOfTime && IsOld(oldest, now) && newest.Deadline > oldest.Deadline ? newest : oldest;

        // A new item is always tried. An old one needs a margin, since the work varies.
        return !IsOld(next, now) || next.Deadline.MsSince(now) > workMs + (workMs / 3) ? next : null;
    }

    private static bool IsOld(T item, Instant now) => 2 * item.Deadline.MsSince(now) < item.TimeoutMs;
}
