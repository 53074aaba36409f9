// Owns every decision to compact beyond RocksDB's own. Pure.
// Invariant: no compaction starts without the free space for what it writes, since one that fills the disk stops the
// store. Work that only gains speed needs several times as much, and all such work of one plan shares the free space.
using Kv.Base;

namespace Kv.Engine.RocksDb;

/// <param name="Level0">Level 0 of data is compacted early, for readers or because a large store rests.</param>
/// <param name="Aux">Level 0 of aux is compacted after every flush.</param>
/// <param name="SkippedRange">The range in which scans skip most tombstones is compacted.</param>
/// <param name="BlobShare">The oldest share of the blob files whose garbage is collected; 0 = none.</param>
internal readonly record struct CompactionPlan(bool Level0, bool Aux, bool SkippedRange, double BlobShare)
{
    /// <summary>Collecting blob files rewrites their live values, so it waits for this share of garbage.</summary>
    public const double GarbageShareMax = 0.4;

    /// <summary>The free space that optional work needs, in sizes of what it writes.</summary>
    private const int FreeTimesMin = 4;

    /// <summary>Each look of a read into a file of level 0 pays for compacting so many bytes.</summary>
    private const int BytesPerLook = 512;

    /// <summary>A compaction rewrites about so many bytes in the time of one skipped tombstone.</summary>
    private const int BytesPerSkip = 32;

    /// <summary>Fewer files are not worth rewriting the level below without a reader.</summary>
    private const int RestingFilesMin = 4;

    /// <summary>Each resolved intent leaves a tombstone in aux, which the key's next write has to read.</summary>
    private const long SmallAuxBytesMax = 2 << 20;

    private const long CollectedBytesMax = 1L << 30;

    /// <summary>Work that frees space is served first, and then the cheapest.</summary>
    public static CompactionPlan Next(CompactionFacts facts)
    {
        long room = facts.FreeBytes / FreeTimesMin;
        double blobShare = TakeBlobFiles(ref room, facts);
        bool aux = facts.AuxBytes is <= SmallAuxBytesMax and long auxBytes && TryTake(ref room, auxBytes);

        long level0Bytes = Level0Bytes(facts);
        bool isRead = facts.Level0Looks * BytesPerLook > level0Bytes;
        bool rests = facts is { IsResting: true, ExceedsMemory: true, Level0Files: >= RestingFilesMin };
        bool level0 = (isRead || rests) && TryTake(ref room, level0Bytes);

        long skippedBytes = facts.Skips.RangeBytes + BytesBesideARange(facts);
        bool skipped = facts.Skips.Count * BytesPerSkip >= skippedBytes && TryTake(ref room, skippedBytes);
        return new CompactionPlan(level0, aux, skipped, blobShare);
    }

    /// <summary>
    /// Whether a range may be compacted now. That is how a full store gets space back, so it needs no margin. RocksDB
    /// compacts a large range in parts, and frees each part before it begins the next.
    /// </summary>
    /// <param name="tables">Those of the range's family.</param>
    /// <param name="range">Its dead bytes are not written again.</param>
    /// <param name="others">The other deleted ranges that wait. Their dead bytes are not written either.</param>
    /// <param name="partBytes">The size of such a part, unless one table overlaps more below it.</param>
    /// <param name="freeBytes">Of the disk.</param>
    public static bool HasRoomForRange(
        IEnumerable<LiveTable> tables, DeadRange range, IEnumerable<DeadRange> others, long partBytes, long freeBytes)
    {
        // Each input brings all tables that it overlaps in the next level, also beside the range.
        (byte[] first, byte[] last) = (range.Start, range.End);
        List<LiveTable> inputs = [];
        foreach (IGrouping<int, LiveTable> level in tables.GroupBy(static table => table.Level).OrderBy(one => one.Key))
        {
            LiveTable[] found = [.. level.Where(table => Overlaps(table, first, last))];
            first = found.Select(static table => table.FirstKey).Append(first).Min(KeyOrder.Instance)!;
            last = found.Select(static table => table.LastKey).Append(last).Max(KeyOrder.Instance)!;
            inputs.AddRange(found);
        }

        long widestBytes = inputs.Select(top => BytesBelow(top, inputs)).DefaultIfEmpty().Max();
        long deadBytes = Math.Max(range.Bytes, DeadBytesOf(others.Append(range), first, last));
        long liveBytes = inputs.Sum(static table => table.Bytes) - deadBytes;
        return Math.Min(liveBytes, Math.Max(partBytes, widestBytes)) < freeBytes;
    }

    /// <summary>Of the ranges between the keys. One that overlaps an earlier one is left out.</summary>
    private static long DeadBytesOf(IEnumerable<DeadRange> ranges, byte[] first, byte[] last)
    {
        long bytes = 0;
        byte[] end = first;
        foreach (DeadRange range in ranges.OrderBy(static one => one.Start, KeyOrder.Instance))
        {
            if (range.Start.SequenceCompareTo(end) >= 0 && range.End.SequenceCompareTo(last) <= 0)
            {
                (bytes, end) = (bytes + range.Bytes, range.End);
            }
        }

        return bytes;
    }

    /// <summary>What a table overlaps in the next level that has any of these tables.</summary>
    private static long BytesBelow(LiveTable top, List<LiveTable> tables)
    {
        int? next = tables.Where(table => table.Level > top.Level).Min(static table => (int?)table.Level);
        return tables.Where(table => table.Level == next && Overlaps(table, top.FirstKey, top.LastKey))
            .Sum(static table => table.Bytes);
    }

    private static bool Overlaps(LiveTable table, byte[] first, byte[] last) =>
        table.FirstKey.SequenceCompareTo(last) <= 0 && table.LastKey.SequenceCompareTo(first) >= 0;

    private static bool TryTake(ref long room, long bytes)
    {
        bool fits = bytes < room;
        room -= fits ? bytes : 0;
        return fits;
    }

    private static long Level0Bytes(CompactionFacts facts)
    {
        long runs = facts.Level0Files + (facts.IsMemtableIdle ? 1 : 0);
        return (runs * facts.Shape.MemtableBytes) + Math.Min(facts.DataBytes, facts.Shape.BaseLevelBytes);
    }

    private static long BytesBesideARange(CompactionFacts facts) =>
        facts.Shape.MemtableBytes + Math.Min(facts.DataBytes, 2 * facts.Shape.BaseLevelBytes);

    /// <summary>Returns the share of the blob files that fits.</summary>
    private static double TakeBlobFiles(ref long room, CompactionFacts facts)
    {
        (long count, long bytes, long garbageBytes) = facts.Blobs;
        if (count == 0 || garbageBytes < Math.Max(facts.ReclaimBytesMin, bytes * GarbageShareMax))
        {
            return 0;
        }

        long fileBytes = Math.Max(1, bytes / count);
        long files = Math.Min(count, Math.Min(CollectedBytesMax, room) / fileBytes);
        room -= files * fileBytes;
        return files == 0 ? 0 : Math.Min(1, (files + 0.5) / count);
    }
}
