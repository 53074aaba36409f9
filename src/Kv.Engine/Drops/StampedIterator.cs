// Owns an iterator of either engine that ends with the next drop of a table.
// Invariant: a move returns only if no drop has begun by its end (Drop law). The check before a move keeps it away from
// the dropped table. A run of NextWhile counts as one move.
namespace Kv.Engine.Drops;

internal sealed class StampedIterator(TableDrops.DropStamp stamp, IEngineIterator rows) : IEngineIterator
{
    private bool _hasEnded;

    public bool Valid => !_hasEnded && rows.Valid;

    public ReadOnlySpan<byte> Key => rows.Key;

    public ReadOnlySpan<byte> Value => rows.Value;

    public long SkippedCount => rows.SkippedCount;

    public void SeekToFirst()
    {
        Check();
        rows.SeekToFirst();
        Check();
    }

    public void SeekToLast()
    {
        Check();
        rows.SeekToLast();
        Check();
    }

    public void Seek(ReadOnlySpan<byte> key)
    {
        Check();
        rows.Seek(key);
        Check();
    }

    public void SeekForPrev(ReadOnlySpan<byte> key)
    {
        Check();
        rows.SeekForPrev(key);
        Check();
    }

    public void Next()
    {
        Check();
        rows.Next();
        Check();
    }

    public void Prev()
    {
        Check();
        rows.Prev();
        Check();
    }

    public void NextWhile(RowTest accepts)
    {
        Check();
        rows.NextWhile(accepts);
        Check();
    }

    public void Dispose() => rows.Dispose();

    private void Check()
    {
        if (stamp.IsOutdated)
        {
            _hasEnded = true;
            throw new TableDroppedException();
        }
    }
}
