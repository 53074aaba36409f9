// Owns the count by which the snapshots and iterators of either engine notice that a table was dropped. Thread-safe.
// Invariant: the count rises before a drop changes anything, and nothing is opened during a drop (Drop law).
namespace Kv.Engine.Drops;

internal sealed class TableDrops
{
    private readonly Lock _dropping = new();

    // Odd during a drop.
    private long _count;

    public void Run(Action drop)
    {
        lock (_dropping)
        {
            Interlocked.Increment(ref _count);
            try
            {
                drop();
            }
            finally
            {
                Interlocked.Increment(ref _count);
            }
        }
    }

    /// <summary>To be called before a snapshot or iterator is opened. Waits for a drop that is in progress.</summary>
    public DropStamp TakeStamp()
    {
        long count = Volatile.Read(ref _count);
        if (long.IsOddInteger(count))
        {
            lock (_dropping)
            {
                count = _count;
            }
        }

        return new DropStamp(this, count);
    }

    /// <summary>A moment between two drops.</summary>
    internal readonly struct DropStamp(TableDrops drops, long count)
    {
        /// <summary>Whether a drop has begun since.</summary>
        public bool IsOutdated => Volatile.Read(ref drops._count) != count;
    }
}
