// Owns the search for deleted rows that no record names, since they were deleted before the engine was opened. It
// halves the largest range again and again, and measures what the tables hold outside each half's live keys. In the
// ranges that are left, it samples the share of deleted rows.
using Kv.Base;
using Kv.Engine.Shortcuts;

namespace Kv.Engine.RocksDb;

internal sealed class DeadRangeSearch(DatabaseHandle database, ColumnFamily family)
{
    /// <summary>Each takes four seeks. Together they find ranges of about a thousandth of the family.</summary>
    private const int HalvingsMax = 1_024;

    private const long HalvedBytesMin = 128 << 10;
    private const long BlockBytesMax = 12 << 10;
    private const int SampleRows = 128;
    private const int SampleBytes = 32 << 10;
    private const int RowOverheadBytes = 16;

    private readonly List<DeadRange> _dead = [];
    private readonly PriorityQueue<LiveRange, long> _largestFirst = new();
    private long _valueBytesMax;

    public List<DeadRange> Run()
    {
        Probe([0], KeyBounds.AfterLast);
        for (int i = 0; i < HalvingsMax && _largestFirst.Count > 0 && _largestFirst.Peek().Bytes >= HalvedBytesMin; i++)
        {
            LiveRange range = _largestFirst.Dequeue();
            byte[] middle = Between(range.First, range.Last);
            Probe(range.First, middle);
            Probe(middle, [.. range.Last, 0]);
        }

        foreach ((LiveRange range, _) in _largestFirst.UnorderedItems)
        {
            AddUnlessEmpty(range.First, range.Last, (long)(range.Bytes * range.DeadShare));
        }

        return _dead;
    }

    /// <summary>Returns a key after the first, and not after the last.</summary>
    private static byte[] Between(byte[] first, byte[] last)
    {
        Invariant.Require(first.SequenceCompareTo(last) < 0);
        int shared = first.CommonPrefixLength(last);
        int low = shared < first.Length ? first[shared] : 0;
        return [.. last.AsSpan(0, shared), (byte)((low + last[shared] + 1) / 2)];
    }

    /// <summary>
    /// Moves the iterator over some rows from the first. Their tombstones show deletes among compressed rows. Their
    /// size in the tables shows deleted ranges and large deleted values.
    /// </summary>
    private double SampleDeadShare(IEngineIterator rows, byte[] first, byte[] last)
    {
        long before = rows.SkippedCount;
        int liveCount = 0;
        long liveBytes = 0;
        for (; rows.Valid && liveCount < SampleRows && liveBytes < SampleBytes; rows.Next())
        {
            liveCount++;
            liveBytes += RowOverheadBytes + rows.Key.Length + rows.Value.Length;
        }

        double skipped = rows.SkippedCount - before;
        double storedBytes = Math.Max(1, Bytes(first, rows.Valid ? rows.Key.ToArray() : last));
        double deadBytes = storedBytes - liveBytes - TableLayout.Default.BlockBytes;
        return Math.Max(skipped / (skipped + liveCount), deadBytes / storedBytes);
    }

    private void Probe(byte[] start, byte[] end)
    {
        using IEngineIterator rows = GapIterator.Open(new WalkRange(database, family, start, end, WalkKind.Keys));
        rows.SeekToLast();
        if (!rows.Valid)
        {
            AddWithoutLiveKey(start, end);
            return;
        }

        byte[] last = rows.Key.ToArray();
        _valueBytesMax = Math.Max(_valueBytesMax, rows.Value.Length);
        rows.SeekToFirst();
        byte[] first = rows.Key.ToArray();
        AddWithoutLiveKey(start, first);
        AddWithoutLiveKey([.. last, 0], end);
        if (!first.SequenceEqual(last))
        {
            var range = new LiveRange(first, last, Bytes(first, last), SampleDeadShare(rows, first, last));
            _largestFirst.Enqueue(range, -range.Bytes);
        }
    }

    /// <summary>The size of such a range can include the block of the live row before it.</summary>
    private void AddWithoutLiveKey(byte[] start, byte[] end) =>
        AddUnlessEmpty(start, end, Bytes(start, end) - BlockBytesMax - _valueBytesMax);

    private void AddUnlessEmpty(byte[] start, byte[] end, long bytes)
    {
        if (bytes > 0)
        {
            _dead.Add(new DeadRange(start, end, bytes));
        }
    }

    private long Bytes(byte[] start, byte[] end)
    {
        using DatabaseHandle.Use use = database.Enter();
        return (long)SpaceReclaimer.TableBytes(use, family, start, end);
    }

    /// <summary>From one live key to another.</summary>
    private sealed record LiveRange(byte[] First, byte[] Last, long Bytes, double DeadShare);
}
