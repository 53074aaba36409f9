// Owns the search for tables that a few deletes have left mostly dead. RocksDB compacts where tombstones are many, but
// few can hide most of a table of large values. Any thread may add keys; the tuner's thread steps the search.
// Invariant: only disk space depends on it, so keys and gaps may be forgotten.
using Kv.Base;

namespace Kv.Engine.RocksDb;

internal sealed class DeletedKeys(long reclaimBytesMin)
{
    /// <summary>So many deletes cause a compaction by their tombstones.</summary>
    private const int KeysMax = SpaceReclaimer.TombstonesMin;

    /// <summary>Bounds the memory of the keys, and that of the gaps.</summary>
    private const int KeptBytesMax = 1 << 20;

    /// <summary>Sizes are known only by whole blocks, so a smaller gap may hold nothing.</summary>
    private const long GapBytesMin = 12 << 10;

    private const int StepsPerSearch = 30;

    /// <summary>A compaction rewrites the rest of a table, so it waits for this share of dead bytes.</summary>
    private const double DeadShareMin = 0.25;

    /// <summary>Ranges from a deleted key up to the next live one. They do not overlap.</summary>
    private readonly List<Gap> _gaps = [];
    private long _stepCount;

    // Written by every thread that deletes, under the lock.
    private readonly Lock _lock = new();
    private List<byte[]> _keys = [];
    private int _keyBytes;

    public void Add(ReadOnlySpan<byte> key)
    {
        lock (_lock)
        {
            if (_keys.Count < KeysMax && _keyBytes < KeptBytesMax)
            {
                _keys.Add(key.ToArray());
                _keyBytes += key.Length;
            }
        }
    }

    public void Step(DatabaseHandle.Use use, SpaceReclaimer reclaimer)
    {
        if (++_stepCount % StepsPerSearch != 0 || !AddGaps(use, TakeKeys()))
        {
            return;
        }

        string family = use.Database.NameOf(ColumnFamily.Data);
        var chosen = new List<DeletedRange>();
        long chosenDeadBytes = 0;
        foreach (LiveTable table in LiveTables.Where(use.Pointer, static _ => true))
        {
            var range = new DeletedRange(ColumnFamily.Data, table.FirstKey, [.. table.LastKey, 0], IsMeasured: true);
            long deadBytes = table.FamilyName == family ? DeadBytes(use, range) : 0;
            if (deadBytes > 0 && deadBytes >= DeadShareMin * Math.Max(table.Bytes, Bytes(use, range.Start, range.End)))
            {
                chosen.Add(range);
                chosenDeadBytes += deadBytes;
            }
        }

        if (chosenDeadBytes >= reclaimBytesMin)
        {
            reclaimer.Add(chosen);
            _gaps.RemoveAll(gap => chosen.Exists(range => gap.Overlaps(range.Start, range.End)));
        }
    }

    private static long Bytes(DatabaseHandle.Use use, byte[] start, byte[] end) =>
        (long)SpaceReclaimer.TableBytes(use, ColumnFamily.Data, start, end);

    /// <summary>The keys that were deleted since the last call, in order; none if they were many.</summary>
    private List<byte[]> TakeKeys()
    {
        List<byte[]> keys;
        lock (_lock)
        {
            keys = _keys.Count < KeysMax ? _keys : [];
            _keys = [];
            _keyBytes = 0;
        }

        keys.Sort(KeyOrder.Instance);
        return keys;
    }

    /// <summary>Returns whether a key has left a large gap.</summary>
    private bool AddGaps(DatabaseHandle.Use use, List<byte[]> keys)
    {
        if (keys.Count == 0)
        {
            return false;
        }

        if (_gaps.Count >= KeysMax || _gaps.Sum(static gap => gap.Start.Length + gap.End.Length) >= KeptBytesMax)
        {
            _gaps.Clear();
        }

        using var live = new RocksDbIterator(
            use.Database, ColumnFamily.Data, snapshot: 0, [], KeyBounds.AfterLast, WalkKind.Keys);
        bool isAdded = false;
        byte[] nextLive = [];
        foreach (byte[] key in keys)
        {
            if (key.SequenceCompareTo(nextLive) < 0)
            {
                continue;
            }

            live.Seek(key);
            nextLive = live.Valid ? live.Key.ToArray() : KeyBounds.AfterLast;
            if (Bytes(use, key, nextLive) >= GapBytesMin)
            {
                AddGap(new Gap(key, nextLive));
                isAdded = true;
            }
        }

        return isAdded;
    }

    private void AddGap(Gap added)
    {
        foreach (Gap known in _gaps.FindAll(gap => gap.Overlaps(added.Start, added.End)))
        {
            _gaps.Remove(known);
            added = added with { Start = Lesser(added.Start, known.Start) };
        }

        _gaps.Add(added);
    }

    /// <summary>Of the tables of all levels.</summary>
    private long DeadBytes(DatabaseHandle.Use use, DeletedRange range)
    {
        long bytes = 0;
        foreach (Gap gap in _gaps)
        {
            if (gap.Overlaps(range.Start, range.End))
            {
                bytes += Bytes(use, Greater(gap.Start, range.Start), Lesser(gap.End, range.End));
            }
        }

        return bytes;
    }

    private static byte[] Lesser(byte[] one, byte[] other) => one.SequenceCompareTo(other) < 0 ? one : other;

    private static byte[] Greater(byte[] one, byte[] other) => one.SequenceCompareTo(other) < 0 ? other : one;

    private sealed record Gap(byte[] Start, byte[] End)
    {
        public bool Overlaps(byte[] start, byte[] end) =>
            Start.SequenceCompareTo(end) < 0 && start.SequenceCompareTo(End) < 0;
    }
}
