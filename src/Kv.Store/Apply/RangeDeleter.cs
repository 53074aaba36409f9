// Owns the form in which a deleted range reaches the engine. RocksDB sorts all range tombstones of a memtable again
// after each new one, and cuts n nested ones into n²/2 pieces. So a few rows are deleted one by one, and a tombstone
// covers only the rows that exist.
// Invariant: the state that results is that of the whole range's tombstone, so peers may choose differently (Apply
// law). For that the batch has no earlier put in the range, and only the caller writes there.
using Kv.Engine;

namespace Kv.Store.Apply;

/// <summary>Serves one batch.</summary>
internal sealed class RangeDeleter(IEngineReader engine, IEngineBatch batch)
{
    /// <summary>A range with more rows or bytes gets a tombstone.</summary>
    internal const int RowsMax = 256;
    private const int RowBytesMax = 256 << 10;

    /// <summary>Once so much was read, further ranges get their tombstones without a read.</summary>
    private const int ReadBytesMax = 4 << 20;

    /// <summary>A seek reads a block.</summary>
    private const int SeekBytes = 4 << 10;

    private long _readBytes;

    public void Delete(ColumnFamily family, byte[] start, byte[] end)
    {
        try
        {
            if (_readBytes < ReadBytesMax)
            {
                DeleteLiveRows(family, start, end);
                return;
            }
        }
        catch (EngineDamagedException)
        {
            // The tombstone needs no read. The raft loop hears of the corruption from the engine.
        }

        batch.DeleteRange(family, start, end);
    }

    private void DeleteLiveRows(ColumnFamily family, byte[] start, byte[] end)
    {
        var keys = new List<byte[]>();
        long bytes = 0;
        using IEngineIterator rows = engine.Walk(family, start, end);
        for (rows.SeekToFirst(); rows.Valid && keys.Count < RowsMax && bytes < RowBytesMax; rows.Next())
        {
            keys.Add(rows.Key.ToArray());
            bytes += rows.Key.Length + rows.Value.Length;
        }

        _readBytes += SeekBytes + bytes;
        if (rows.Valid)
        {
            rows.SeekToLast();
            batch.DeleteRange(family, keys[0], [.. rows.Key, 0]);
        }
        else
        {
            keys.ForEach(key => batch.Delete(family, key));
        }
    }
}
