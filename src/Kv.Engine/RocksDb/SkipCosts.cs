// Owns the count of tombstones that scans skip where they are too scattered for gaps. Any thread adds; the tuner's
// thread measures.
// It also chooses the walks that count their tombstones.
// Invariant: only speed and the metrics of skipped rows depend on it.
using Kv.Engine.Shortcuts;

namespace Kv.Engine.RocksDb;

internal sealed class SkipCosts
{
    /// <summary>A walk over a queue skips up to so many tombstones, although gaps cover the rest.</summary>
    private const int FreeCount = 2 * GapIterator.TombstonesMin;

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

    private WalkRange _measured;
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

    /// <inheritdoc cref="CompactionFacts.Skips"/>
    public (long Count, long RangeBytes) Measure(DatabaseHandle.Use use)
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
            return default;
        }

        WalkRange walk = _measured = worst.Range;
        return (count, (long)SpaceReclaimer.TableBytes(use, walk.Family, walk.Start.Span, walk.End.Span));
    }

    /// <summary>The range that was measured last. The count starts again.</summary>
    public DeletedRange TakeRange()
    {
        lock (_lock)
        {
            _count = 0;
        }

        return new DeletedRange(_measured.Family, _measured.Start.ToArray(), _measured.End.ToArray(), DeadBytes: 0);
    }

    /// <summary>No compaction can drop the tombstones that are newer than a snapshot.</summary>
    private bool HasLastingSnapshot(DatabaseHandle.Use use)
    {
        long before = _oldestSnapshot;
        _oldestSnapshot = use.Number("rocksdb.oldest-snapshot-time");
        return _oldestSnapshot != 0 && _oldestSnapshot == before;
    }
}
