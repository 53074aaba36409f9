// Owns the compactions that scans earn. Where tombstones are too scattered for gaps, a range is compacted once stepping
// over them has cost as much as rewriting it. Any thread adds; the tuner's thread steps.
// It also chooses the walks that count their tombstones.
// Invariant: only speed and the metrics of skipped rows depend on it.
using Kv.Engine.Shortcuts;

namespace Kv.Engine.RocksDb;

internal sealed class SkipCosts
{
    /// <summary>A walk over a queue skips up to so many tombstones, although gaps cover the rest.</summary>
    private const int FreeCount = 2 * GapIterator.TombstonesMin;

    /// <summary>A compaction rewrites about so many bytes in the time of one skip.</summary>
    private const int BytesPerSkip = 32;

    /// <summary>One in so many long walks counts its skips to the end.</summary>
    internal const int WalksPerSample = 8;

    /// <summary>Hashes a walk's number, so that the sample does not always miss a periodic scan.</summary>
    private const uint GoldenRatio = 0x9E3779B9;

    /// <summary>After a walk that has skipped many tombstones, so many further ones are all counted.</summary>
    internal const int WalksAfterSkips = 256;

    private readonly Lock _lock = new();
    private long _walkCount;
    private long _countsAllUntil = WalksAfterSkips;
    private long _count;

    /// <summary>The walk that has skipped most since the last step.</summary>
    private (WalkRange Range, long Count) _worst;

    private long _oldestSnapshot;

    /// <summary>Whether a walk that has skipped nothing so far keeps counting.</summary>
    public bool SampleWalk()
    {
        long walk = Interlocked.Increment(ref _walkCount);
        return walk <= Volatile.Read(ref _countsAllUntil)
            || unchecked((uint)walk * GoldenRatio) <= uint.MaxValue / WalksPerSample;
    }

    public void Add(WalkRange range, long skippedCount)
    {
        if (skippedCount <= FreeCount)
        {
            return;
        }

        lock (_lock)
        {
            _countsAllUntil = _walkCount + WalksAfterSkips;
            _count += skippedCount - FreeCount;
            if (skippedCount > _worst.Count)
            {
                _worst = (range, skippedCount);
            }
        }
    }

    /// <param name="use">The database.</param>
    /// <param name="besideBytes">What a compaction rewrites outside its range.</param>
    /// <param name="freeBytes">Of the disk.</param>
    /// <param name="reclaimer">Runs the compaction.</param>
    public void Step(DatabaseHandle.Use use, long besideBytes, long freeBytes, SpaceReclaimer reclaimer)
    {
        (WalkRange Range, long Count) worst;
        long count;
        lock (_lock)
        {
            worst = _worst;
            count = _count;
            _worst = default;
        }

        if (worst.Count == 0 || HasLastingSnapshot(use))
        {
            return;
        }

        WalkRange walk = worst.Range;
        long bytes = besideBytes + (long)SpaceReclaimer.TableBytes(use, walk.Family, walk.Start.Span, walk.End.Span);
        if (count * BytesPerSkip >= bytes && freeBytes > LevelTuner.FreeTimesMin * bytes)
        {
            reclaimer.Add([new DeletedRange(walk.Family, walk.Start.ToArray(), walk.End.ToArray(), IsMeasured: true)]);
            lock (_lock)
            {
                _count = 0;
            }
        }
    }

    /// <summary>No compaction can drop the tombstones that are newer than a snapshot.</summary>
    private bool HasLastingSnapshot(DatabaseHandle.Use use)
    {
        long before = _oldestSnapshot;
        _oldestSnapshot = use.Number("rocksdb.oldest-snapshot-time");
        return _oldestSnapshot != 0 && _oldestSnapshot == before;
    }
}
