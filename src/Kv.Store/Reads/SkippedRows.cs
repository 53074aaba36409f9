// Owns the counts of the deleted and expired rows that scans step over, and the regions where they are many.
// Thread-safe.
using Kv.Base;

namespace Kv.Store.Reads;

/// <param name="Region">Its id.</param>
/// <param name="RowsPerScan">The mean of its scans that have skipped many rows.</param>
public readonly record struct SkippingRegion(RegionId Region, long RowsPerScan);

public sealed class SkippedRows(TimeProvider clock)
{
    /// <summary>A scan that skips so many rows takes several times as long as a short one.</summary>
    internal const int RowsMin = 1_000;

    /// <summary>A region is listed for so long after such a scan.</summary>
    internal const int ListedMs = 60_000;

    private const int RegionsMax = 16;

    private readonly Lock _lock = new();
    private readonly List<Entry> _entries = [];
    private long _count;

    /// <summary>Gets the rows that all scans have skipped since the start.</summary>
    public long Count => Volatile.Read(ref _count);

    /// <summary>Returns the regions in which a scan of the last minute has skipped many rows.</summary>
    public IReadOnlyList<SkippingRegion> Regions()
    {
        lock (_lock)
        {
            RemoveOld();
            return _entries.ConvertAll(static entry => new SkippingRegion(entry.Region, entry.Rows / entry.Scans));
        }
    }

    /// <summary>Counts one page of a scan.</summary>
    internal void Add(RegionId region, long rows)
    {
        Interlocked.Add(ref _count, rows);
        if (rows < RowsMin)
        {
            return;
        }

        lock (_lock)
        {
            RemoveOld();
            Entry before = _entries.Find(entry => entry.Region == region);
            _entries.Remove(before);
            _entries.Add(new Entry(region, before.Rows + rows, before.Scans + 1, Instant.Now(clock)));
            if (_entries.Count > RegionsMax)
            {
                _entries.Remove(_entries.MinBy(static entry => entry.Rows));
            }
        }
    }

    private void RemoveOld() => _entries.RemoveAll(entry => Instant.Now(clock).MsSince(entry.LastAt) >= ListedMs);

    private readonly record struct Entry(RegionId Region, long Rows, long Scans, Instant LastAt);
}
