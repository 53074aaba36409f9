// Owns the estimate of a range's keys from the metadata of its tables, without reading a row. One thread at a time.
namespace Kv.Engine.RocksDb;

internal sealed class TableRowCounts
{
    private (string Family, long Version) _listed;
    private List<LiveTable> _tables = [];

    /// <summary>Null = the tables inside the range hold less than half of it, and may not be typical.</summary>
    public ulong? Estimate(DatabaseHandle.Use use, byte[] start, byte[] end)
    {
        (string Family, long) now =
            (use.Database.NameOf(ColumnFamily.Data), use.Number("rocksdb.current-super-version-number"));
        if (now != _listed)
        {
            // Level 0 repeats keys. Tables from before the start may have no counts.
            _tables = LiveTables.Where(use.Pointer, static _ => true)
                .FindAll(table => table.FamilyName == now.Family && table is { Level: > 0, RowCount: > 0 });
            _listed = now;
        }

        List<LiveTable> inside = _tables.FindAll(
            table => table.FirstKey.SequenceCompareTo(start) >= 0 && table.LastKey.SequenceCompareTo(end) <= 0);
        double insideBytes = inside.Sum(static table => table.Bytes);
        double allBytes = Math.Max(insideBytes, SpaceReclaimer.TableBytes(use, ColumnFamily.Data, start, end));
        return 2 * insideBytes <= allBytes
            ? null
            : (ulong)(inside.Sum(static table => table.RowCount) * allBytes / insideBytes);
    }
}
