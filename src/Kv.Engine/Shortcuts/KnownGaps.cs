// Owns the ranges of one family that are known to hold only deleted keys, so that iterators can seek past them.
// Invariant: at every moment, no gap of the current list has a live key. So a put leaves the list before it is
// written, and a new gap excludes every put that was in progress while the gap was checked (Gap law). Thread-safe.
using Kv.Base;

namespace Kv.Engine.Shortcuts;

internal sealed class KnownGaps(ColumnFamily family)
{
    internal const int GapsMax = 2_048;

    /// <summary>A gap costs each scan a seek, also after a compaction has dropped its tombstones.</summary>
    internal const int AgeStepsMax = 60;

    private const int KeyBytesMax = 1 << 20;

    private readonly Lock _lock = new();
    private readonly List<IRawBatch> _writes = [];

    /// <summary>The ranges that are being checked, without the keys that were put meanwhile.</summary>
    private readonly List<GapList> _candidates = [];

    private volatile GapList _current = GapList.Empty;
    private int _tableChangeCount;
    private long _step;

    /// <summary>Holds for a view of the engine if it was the same list before and after the view was taken.</summary>
    public GapList Current => _current;

    /// <summary>Before the batch is written. Its bytes have to stay valid until <see cref="EndWrite"/>.</summary>
    public void BeginWrite(IRawBatch batch)
    {
        Preemption.At("engine.gaps.write.begin");
        lock (_lock)
        {
            _writes.Add(batch);
            foreach (GapList candidate in _candidates)
            {
                ExcludePuts(candidate, batch);
            }

            if (_current.Count > 0 && HasPutInGap(batch))
            {
                GapList next = _current.Copy();
                ExcludePuts(next, batch);
                Publish(next);
            }
        }
    }

    public void EndWrite(IRawBatch batch)
    {
        Preemption.At("engine.gaps.write.end");
        lock (_lock)
        {
            Invariant.Require(_writes.Remove(batch));
        }
    }

    /// <summary>Before a table is ingested or dropped, which can make any key live.</summary>
    public void BeginTableChange()
    {
        Preemption.At("engine.gaps.tables.begin");
        lock (_lock)
        {
            _tableChangeCount++;
            _candidates.Clear();
            _current = GapList.Empty;
        }
    }

    public void EndTableChange()
    {
        Preemption.At("engine.gaps.tables.end");
        lock (_lock)
        {
            Invariant.Require(--_tableChangeCount >= 0);
        }
    }

    /// <summary>Before the range is read or deleted. <see cref="EndCheck"/> has to follow.</summary>
    public GapList BeginCheck(byte[] start, byte[] end)
    {
        Preemption.At("engine.gaps.check.begin");
        lock (_lock)
        {
            var candidate = new GapList([new Gap(start, end, _step)]);
            foreach (IRawBatch batch in _writes)
            {
                ExcludePuts(candidate, batch);
            }

            if (_tableChangeCount == 0)
            {
                _candidates.Add(candidate);
            }

            return candidate;
        }
    }

    /// <param name="candidate">The result of <see cref="BeginCheck"/>.</param>
    /// <param name="liveKeys">All keys that the range had at one moment since then; null = not known.</param>
    /// <returns>The number of gaps that the check has found.</returns>
    public int EndCheck(GapList candidate, List<byte[]>? liveKeys)
    {
        Preemption.At("engine.gaps.check.end");
        lock (_lock)
        {
            if (!_candidates.Remove(candidate) || liveKeys is null)
            {
                return 0;
            }

            liveKeys.ForEach(key => candidate.Exclude(key));
            GapList next = _current.Copy();
            for (int i = 0; i < candidate.Count; i++)
            {
                next.Add(candidate[i]);
            }

            Publish(next);
            return candidate.Count;
        }
    }

    /// <summary>Forgets old gaps.</summary>
    public void Step()
    {
        lock (_lock)
        {
            _step++;
            _current = _current.FoundSince(_step - AgeStepsMax);
        }
    }

    private bool HasPutInGap(IRawBatch batch)
    {
        BatchReader records = batch.Read(family);
        while (records.TryReadPut(out ReadOnlySpan<byte> key))
        {
            if (_current.Contains(key))
            {
                return true;
            }
        }

        return false;
    }

    private void ExcludePuts(GapList gaps, IRawBatch batch)
    {
        BatchReader records = batch.Read(family);
        while (records.TryReadPut(out ReadOnlySpan<byte> key))
        {
            gaps.Exclude(key);
        }
    }

    private void Publish(GapList next)
    {
        while (next.Count > GapsMax || next.KeyBytes > KeyBytesMax)
        {
            next = next.NewerHalf();
        }

        _current = next;
    }
}
