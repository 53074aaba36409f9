// Owns a snapshot of either engine that ends with the next drop of a table.
// Invariant: a read returns only if no drop has begun by its end (Drop law). The check before a read keeps it away from
// the dropped table.
using System.Buffers;

namespace Kv.Engine.Drops;

internal sealed class StampedSnapshot(TableDrops.DropStamp stamp, IEngineSnapshot snapshot) : IEngineSnapshot
{
    public byte[]? Get(ColumnFamily family, ReadOnlySpan<byte> key)
    {
        Check();
        byte[]? value = snapshot.Get(family, key);
        Check();
        return value;
    }

    public bool TryRead<TState>(
        ColumnFamily family, ReadOnlySpan<byte> key, TState state, ReadOnlySpanAction<byte, TState> read)
    {
        Check();
        bool isFound = snapshot.TryRead(family, key, state, read);
        Check();
        return isFound;
    }

    public IEngineIterator Iterate(ColumnFamily family, ReadOnlyMemory<byte> start, ReadOnlyMemory<byte>? end) =>
        new StampedIterator(stamp, snapshot.Iterate(family, start, end));

    public IEngineIterator Walk(ColumnFamily family, ReadOnlyMemory<byte> start, ReadOnlyMemory<byte>? end) =>
        new StampedIterator(stamp, snapshot.Walk(family, start, end));

    public void Dispose() => snapshot.Dispose();

    private void Check()
    {
        if (stamp.IsOutdated)
        {
            throw new TableDroppedException();
        }
    }
}
