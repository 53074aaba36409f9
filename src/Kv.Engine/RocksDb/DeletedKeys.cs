// Owns the search for tables of one family that deletes have left mostly dead. Tombstones alone do not show that: a few
// can hide most of a table, and the many of a queue hide nothing. Any thread may add keys and ranges; the tuner's
// thread steps the search.
// Invariant: only disk space depends on it, so keys and ranges may be forgotten.
using Kv.Base;
using Kv.Engine.Shortcuts;

namespace Kv.Engine.RocksDb;

internal sealed class DeletedKeys(ColumnFamily family, long reclaimBytesMin)
{
    private const int KeysMax = 4_096;
    private const int KeyBytesMax = 1 << 20;

    private const int StepsPerSearch = 30;

    /// <summary>A compaction rewrites the rest of a table, so it waits for this share of dead bytes.</summary>
    private const double DeadShareMin = 0.25;

    /// <summary>A small family is compacted once half of it is dead, and at least this much.</summary>
    private const long SmallFamilyBytesMin = 1 << 20;

    private long _stepCount;

    // Written by every thread that deletes, under the lock.
    private readonly Lock _lock = new();
    private readonly DeadRanges _ranges = new();
    private bool _hasNewRanges;
    private List<byte[]> _keys = [];
    private int _keyBytes;
    private long _deleteCount;
    private int _sampleEvery = 1;

    /// <summary>Of many keys it keeps an even sample, each of which leads to its deleted neighbours.</summary>
    public void Add(ReadOnlySpan<byte> key)
    {
        lock (_lock)
        {
            if (_deleteCount++ % _sampleEvery != 0)
            {
                return;
            }

            _keys.Add(key.ToArray());
            _keyBytes += key.Length;
            if (_keys.Count >= KeysMax || _keyBytes >= KeyBytesMax)
            {
                _keys = [.. _keys.Where(static (_, i) => i % 2 == 0)];
                _keyBytes = _keys.Sum(static kept => kept.Length);
                _sampleEvery *= 2;
            }
        }
    }

    public void Add(DeadRange range)
    {
        if (range.Bytes == 0)
        {
            // It is within one block, but its neighbours may be deleted too.
            Add(range.Start);
            return;
        }

        lock (_lock)
        {
            _ranges.Add(range);
            _hasNewRanges = true;
        }
    }

    public void Step(DatabaseHandle.Use use, SpaceReclaimer reclaimer)
    {
        if (++_stepCount % StepsPerSearch != 0)
        {
            return;
        }

        if (_stepCount == StepsPerSearch && use.Database.Options.OpenedTableBytes >= SmallFamilyBytesMin)
        {
            new DeadRangeSearch(use.Database, family).Run().ForEach(Add);
        }

        AddSampledRanges(use);
        DeadRange[] ranges;
        lock (_lock)
        {
            ranges = _hasNewRanges ? _ranges.ToArray() : [];
            _hasNewRanges = false;
        }

        if (ranges.Length > 0)
        {
            CompactDeadTables(use, ranges, reclaimer);
        }
    }

    private void CompactDeadTables(DatabaseHandle.Use use, DeadRange[] ranges, SpaceReclaimer reclaimer)
    {
        string name = use.Database.NameOf(family);
        var chosen = new DeadRanges();
        long familyBytes = 0;
        foreach (LiveTable table in LiveTables.Where(use.Pointer, static _ => true))
        {
            if (table.FamilyName != name)
            {
                continue;
            }

            familyBytes += table.Bytes;
            byte[] end = [.. table.LastKey, 0];
            long deadBytes = DeadBytes(use, ranges, table.FirstKey, end);
            if (deadBytes > 0 && deadBytes >= DeadShareMin * Math.Max(table.Bytes, Bytes(use, table.FirstKey, end)))
            {
                chosen.Add(new DeadRange(table.FirstKey, end, deadBytes));
            }
        }

        DeadRange[] compacted = chosen.ToArray();
        long bytesMin = Math.Min(reclaimBytesMin, Math.Max(SmallFamilyBytesMin, familyBytes / 2));
        List<DeletedRange> freed = [];
        foreach (DeadRange range in compacted)
        {
            // Tables of several levels have each counted the same rows.
            freed.Add(new DeletedRange(family, range.Start, range.End, DeadBytes(use, ranges, range.Start, range.End)));
        }

        if (freed.Sum(static range => range.DeadBytes) >= bytesMin)
        {
            reclaimer.Add(freed);
            lock (_lock)
            {
                _ranges.RemoveOverlapping(compacted);
            }
        }
    }

    private long Bytes(DatabaseHandle.Use use, byte[] start, byte[] end) =>
        (long)SpaceReclaimer.TableBytes(use, family, start, end);

    /// <summary>The keys that were deleted since the last call, in order.</summary>
    private List<byte[]> TakeKeys(out int sampleEvery)
    {
        List<byte[]> keys;
        lock (_lock)
        {
            keys = _keys;
            sampleEvery = _sampleEvery;
            _keys = [];
            _keyBytes = 0;
            _sampleEvery = 1;
        }

        keys.Sort(KeyOrder.Instance);
        return keys;
    }

    /// <summary>Estimates the dead bytes from each sampled key up to the next one.</summary>
    private void AddSampledRanges(DatabaseHandle.Use use)
    {
        List<byte[]> keys = TakeKeys(out int sampleEvery);
        if (keys.Count == 0)
        {
            return;
        }

        using IEngineIterator live =
            GapIterator.Open(new WalkRange(use.Database, family, keys[0], KeyBounds.AfterLast, WalkKind.Keys));
        byte[] nextLive = [];
        for (int i = 0; i < keys.Count; i++)
        {
            if (keys[i].SequenceCompareTo(nextLive) >= 0)
            {
                live.Seek(keys[i]);
                nextLive = live.Valid ? live.Key.ToArray() : KeyBounds.AfterLast;

                // Sizes are known only by whole blocks, but the errors of many small ranges cancel out.
                AddUnlessEmpty(keys[i], nextLive, Bytes(use, keys[i], nextLive));
            }

            // The deletes that were not sampled are taken to be of rows like their live neighbour.
            bool isStillDeleted = !keys[i].SequenceEqual(nextLive);
            if (sampleEvery > 1 && isStillDeleted && i + 1 < keys.Count && nextLive.SequenceCompareTo(keys[i + 1]) < 0)
            {
                long rowBytes = live.Valid ? live.Key.Length + live.Value.Length : 0;
                AddUnlessEmpty(nextLive, keys[i + 1], (sampleEvery - 1) * rowBytes);
            }
        }
    }

    private void AddUnlessEmpty(byte[] start, byte[] end, long bytes)
    {
        if (bytes > 0)
        {
            Add(new DeadRange(start, end, bytes));
        }
    }

    /// <summary>Of the tables of all levels.</summary>
    private long DeadBytes(DatabaseHandle.Use use, DeadRange[] ranges, byte[] start, byte[] end)
    {
        long bytes = 0;
        long smallBytes = 0;
        foreach (DeadRange range in ranges)
        {
            if (!range.Overlaps(start, end))
            {
                continue;
            }

            // The rows of a range may never have reached a table, or have left it since.
            long stored = Bytes(use, KeyBounds.Greater(range.Start, start), KeyBounds.Lesser(range.End, end));
            long claimed = range.Bytes + smallBytes;
            bytes += Math.Min(claimed, stored);

            // A range within one block has no size, so its bytes count with the range in which the block ends.
            smallBytes = stored == 0 ? Math.Min(claimed, TableLayout.Default.BlockBytes) : 0;
        }

        return bytes;
    }
}
