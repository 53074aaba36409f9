// Owns the judgement of one store's disk: from free bytes and marks to roomy, crowded or full, with what keeps it from
// going back and forth. The raft loop alone calls it; others read the picture.
using Kv.Base;
using Kv.Protocol.Raft.V1;
using Kv.Protocol.V1;

namespace Kv.Store.Disk;

/// <summary>How full a store's disk is, and the marks that say so.</summary>
internal sealed class DiskRoom
{
    /// <summary>
    /// A write that is let in is written several times before it comes to rest: log, write-ahead log, memory table.
    /// </summary>
    public const int WrittenTimes = 3;

    /// <summary>A mark is left behind only with so much more room than it asks for: an eighth.</summary>
    private const int MarginPart = 8;

    private Instant _lookedAt = Instant.Never;
    private long _shortMs;
    private bool _isShort;

    // Written by the raft loop, read by any thread.
    private DiskPicture _picture = DiskPicture.Roomy;

    public DiskPicture Picture => Volatile.Read(ref _picture);

    /// <summary>Whether a mutation only deletes or checks, so that a full disk accepts it.</summary>
    public static bool AddsNoData(MutationKind kind) =>
        Protocol.MutationKinds.Find(kind) is { Deletes: true } or { Right: AccessRight.Read };

    /// <summary>
    /// Takes in what is free now, what all data takes, and what others tell. True = the own state has changed.
    /// </summary>
    public bool Look(
        Instant now, StoreOptions options, long freeBytes, long dataBytes, StoreId self, IReadOnlyList<StoreId> full,
        IReadOnlyList<StoreId> silent, long level0CompactionBytes = 0, IReadOnlyList<StoreId>? acceptingWorkers = null)
    {
        DiskPicture before = _picture;
        long compactionMax = Math.Max(options.DiskCompactionBytesMax, level0CompactionBytes);
        long compaction = Math.Min(dataBytes, compactionMax);
        long neededBytes = options.DiskTightBytes + compaction;

        long fullBytes = FullBytes(options, compaction);
        bool isShort = freeBytes < (before.State == DiskState.Full ? fullBytes + (fullBytes / MarginPart) : fullBytes);
        NoteShort(isShort, freeBytes - fullBytes >= fullBytes / MarginPart, now);
        bool isFull = isShort
            && (before.State == DiskState.Full || _shortMs >= options.DiskFullAfterMs);
        long crowdedBytes = CrowdedBytes(options, compaction);
        bool isCrowded = freeBytes < (before.State == DiskState.Roomy ? crowdedBytes : RoomyBytes(options, compaction));

        // Up to the higher mark, so that a store which a compaction makes crowded for a moment does not stay so.
        long spareBytes = BytesUntil(RoomyBytes, options, freeBytes, dataBytes, compactionMax);
        var picture = new DiskPicture
        {
            State = isFull ? DiskState.Full : isCrowded ? DiskState.Crowded : DiskState.Roomy,
            FreeBytes = freeBytes,
            FullBytes = fullBytes,
            TightBytes = options.DiskTightBytes,
            IsPaused = isShort && !isFull,
            NeededBytes = neededBytes,
            SpareBytes = spareBytes,
            MarginBytes = BytesUntil(CrowdedBytes, options, freeBytes, dataBytes, compactionMax) - spareBytes,
            Full = isFull ? [.. full.Append(self).Order()] : full,
            Silent = silent,
        };

        // A queue has to drain to free space. It may use half of what is left to other leaders.
        bool acceptsWorkers = freeBytes >= (fullBytes + neededBytes) / 2;
        Volatile.Write(ref _picture, picture.IsClear ? picture : picture with
        {
            ForWorkers = ForWorkers(picture, self, acceptsWorkers, acceptingWorkers ?? []),
        });
        return picture.State != before.State;
    }

    private static DiskPicture ForWorkers(
        DiskPicture picture, StoreId self, bool acceptsWorkers, IReadOnlyList<StoreId> others) => picture with
        {
            State = acceptsWorkers && picture.State == DiskState.Full ? DiskState.Crowded : picture.State,
            IsPaused = picture.IsPaused && !acceptsWorkers,
            Full = [.. picture.Full.Where(store => store == self ? !acceptsWorkers : !others.Contains(store))],
        };

    /// <summary>
    /// Half a compaction more than is needed is left to what other leaders still send: else a store that is full a
    /// little earlier than the others would miss the deletes that come behind it.
    /// </summary>
    private static long FullBytes(StoreOptions options, long compaction) =>
        Math.Max(options.DiskFullBytes, options.DiskTightBytes + compaction + (compaction / 2));

    private static long CrowdedBytes(StoreOptions options, long compaction)
    {
        long fullBytes = FullBytes(options, compaction);
        return Math.Max(options.DiskCrowdedBytes, fullBytes + (fullBytes / MarginPart));
    }

    /// <summary>With so much free, a store that was crowded is no longer.</summary>
    private static long RoomyBytes(StoreOptions options, long compaction)
    {
        long crowdedBytes = CrowdedBytes(options, compaction);
        return crowdedBytes + (crowdedBytes / MarginPart);
    }

    /// <summary>
    /// The data that fits above a mark. More data also raises the mark, since a compaction may rewrite it. So this is a
    /// search.
    /// </summary>
    private static long BytesUntil(
        Func<StoreOptions, long, long> mark, StoreOptions options, long freeBytes, long dataBytes, long compactionMax)
    {
        // The mark lies between that for the largest compaction and that for none.
        long fitting = freeBytes - mark(options, compactionMax);
        long most = freeBytes - mark(options, 0);
        while (fitting < most && dataBytes < compactionMax - fitting)
        {
            long more = most - ((most - fitting) / 2);
            long compaction = Math.Clamp(dataBytes + more, 0, compactionMax);
            if (freeBytes - more >= mark(options, compaction))
            {
                fitting = more;
            }
            else
            {
                most = more - 1;
            }
        }

        return fitting;
    }

    /// <summary>
    /// A little room for a moment makes up for half as much time. At the edge each compaction gives some back, which
    /// the waiting writes take at once: the store would never be full, and some writers would never have their turn.
    /// </summary>
    private void NoteShort(bool isShort, bool hasMargin, Instant now)
    {
        long passed = _lookedAt == Instant.Never ? 0 : now.MsSince(_lookedAt);
        _shortMs = hasMargin ? 0 : _isShort ? _shortMs + passed : Math.Max(0, _shortMs - (passed / 2));
        _isShort = isShort;
        _lookedAt = now;
    }
}
