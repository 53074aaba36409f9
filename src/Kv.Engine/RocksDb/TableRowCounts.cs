// Owns the estimate of a range's keys from the metadata of its tables, without reading a row. One thread at a time.
namespace Kv.Engine.RocksDb;

internal sealed class TableRowCounts
{
    /// <summary>Tables are alike if their rows per byte differ by no more than this factor.</summary>
    private const double AlikeTimesMax = 1.25;

    /// <summary>Tables that reach beyond the range say little about it if they hold more than so many ranges.</summary>
    private const int OverlapTimesMax = 4;

    private (string Family, long Version) _listed;
    private List<LiveTable> _tables = [];

    /// <summary>Null = no tables are known to be typical of the range.</summary>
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

        double rangeBytes = SpaceReclaimer.TableBytes(use, ColumnFamily.Data, start, end);
        List<LiveTable> inside = _tables.FindAll(
            table => table.FirstKey.SequenceCompareTo(start) >= 0 && table.LastKey.SequenceCompareTo(end) <= 0);
        if (2 * BytesOf(inside) > rangeBytes)
        {
            return (ulong)(RowsPerByte(inside) * Math.Max(rangeBytes, BytesOf(inside)));
        }

        List<LiveTable> overlapping = _tables.FindAll(
            table => table.LastKey.SequenceCompareTo(start) >= 0 && table.FirstKey.SequenceCompareTo(end) < 0);
        double bytes = BytesOf(overlapping);
        bool areTypical = 2 * bytes > rangeBytes && bytes <= OverlapTimesMax * rangeBytes && AreAlike(overlapping);
        return areTypical ? (ulong)(RowsPerByte(overlapping) * rangeBytes) : null;
    }

    private static double BytesOf(List<LiveTable> tables) => tables.Sum(static table => table.Bytes);

    private static double RowsPerByte(List<LiveTable> tables) =>
        tables.Sum(static table => table.RowCount) / BytesOf(tables);

    /// <summary>One table alone may hold rows of any size on either side of the range's end.</summary>
    private static bool AreAlike(List<LiveTable> tables)
    {
        double[] rowsPerByte = [.. tables.Select(static table => (double)table.RowCount / table.Bytes)];
        return tables.Count > 1 && rowsPerByte.Max() <= AlikeTimesMax * rowsPerByte.Min();
    }
}
