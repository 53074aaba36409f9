// Owns consecutive rows of an import until they are written in key order. A batch of neighbours goes to one region, and
// stores compact sorted rows less often.
// Invariant: the rows of one key leave in the order in which they came.
using System.Buffers.Binary;

namespace Kv.Ctl.Transfer;

internal sealed class ImportRun
{
    /// <summary>The first run is small, so that an import writes at once, and shows a denial at once.</summary>
    public const int FirstBytes = 16 << 10;

    public const int BatchRowsMax = 128;

    /// <summary>The memory of a row beside its key and value. It also bounds the lines before a checkpoint.</summary>
    private const int LineBytes = 128;

    /// <summary>Rows that come in order gain nothing from a longer run.</summary>
    private const int SortedBytesMax = 2 << 20;

    private const int Growth = 4;

    /// <summary>Rows from all over the key space are written at so many places, which keeps many stores busy.</summary>
    private const int LaneCount = 8;

    private readonly int _budgetBytes;
    private readonly RunRows _rows;
    private int _bytes;
    private bool _isSorted = true;

    /// <summary>Of the key that all keys begin with.</summary>
    private int _sharedBytes;

    /// <param name="budgetBytes">The run is full once its rows take so much memory.</param>
    /// <param name="rows">Is cleared, so no other run may still need it.</param>
    public ImportRun(int budgetBytes, RunRows rows)
    {
        _budgetBytes = budgetBytes;
        _rows = rows;
        rows.Clear();
    }

    public int Count => _rows.Count;

    public bool IsFull => _bytes >= _budgetBytes;

    /// <summary>Counts a line that has nothing to write.</summary>
    public void Skip() => _bytes += LineBytes;

    public void Add(ImportLine line)
    {
        ReadOnlySpan<byte> key = line.Row.Key.Span;
        _sharedBytes = Count == 0 ? key.Length : key.CommonPrefixLength(KeyAt(0)[.._sharedBytes]);
        _isSorted = _isSorted && (Count == 0 || KeyAt(Count - 1).SequenceCompareTo(key) <= 0);
        _rows.Add(line);
        _bytes += LineBytes + line.Bytes;
    }

    /// <summary>The empty run that follows this one.</summary>
    public ImportRun Next(int bytesMax, RunRows rows)
    {
        int most = _isSorted && Count > 1 ? Math.Min(SortedBytesMax, bytesMax) : bytesMax;
        return new ImportRun(IsFull ? Math.Min(Growth * _budgetBytes, most) : _budgetBytes, rows);
    }

    /// <summary>The rows in batches, each in key order. They stay valid after the run.</summary>
    /// <param name="batchBytes">Is asked for each batch. Only a single row may exceed it.</param>
    public IEnumerable<ImportLine[]> Batches(Func<long> batchBytes)
    {
        int[] order = [.. Enumerable.Range(0, Count)];
        if (!_isSorted)
        {
            Sort(order);
        }

        var lanes = new Queue<ArraySegment<int>>(CutIntoLanes(order));
        while (lanes.TryDequeue(out ArraySegment<int> lane))
        {
            ImportLine[] batch = TakeBatch(lane, batchBytes());
            if (batch.Length < lane.Count)
            {
                lanes.Enqueue(lane[batch.Length..]);
            }

            yield return batch;
        }
    }

    private ReadOnlySpan<byte> KeyAt(int index) => _rows.KeyAt(index);

    /// <summary>Eight bytes of each key decide most comparisons, and lie close together in memory.</summary>
    private void Sort(int[] order)
    {
        ulong[] heads = [.. order.Select(HeadAt)];
        Array.Sort(heads, order);
        Comparison<int> byKeyAndArrival = (one, other) =>
            KeyAt(one).SequenceCompareTo(KeyAt(other)) is not 0 and var byKey ? byKey : one.CompareTo(other);
        for (int start = 0; start < order.Length;)
        {
            int tied = heads.AsSpan(start).IndexOfAnyExcept(heads[start]);
            tied = tied < 0 ? order.Length - start : tied;
            order.AsSpan(start, tied).Sort(byKeyAndArrival);
            start += tied;
        }
    }

    private ulong HeadAt(int index)
    {
        ReadOnlySpan<byte> own = KeyAt(index)[_sharedBytes..];
        Span<byte> head = stackalloc byte[sizeof(ulong)];
        head.Clear();
        own[..Math.Min(own.Length, head.Length)].CopyTo(head);
        return BinaryPrimitives.ReadUInt64BigEndian(head);
    }

    /// <summary>All rows of a key are in one lane.</summary>
    private IEnumerable<ArraySegment<int>> CutIntoLanes(int[] order)
    {
        int laneRows = _isSorted ? order.Length : (order.Length / LaneCount) + 1;
        for (int start = 0; start < order.Length;)
        {
            int end = Math.Min(start + laneRows, order.Length);
            while (end < order.Length && KeyAt(order[end]).SequenceEqual(KeyAt(order[end - 1])))
            {
                end++;
            }

            yield return new ArraySegment<int>(order, start, end - start);
            start = end;
        }
    }

    private ImportLine[] TakeBatch(ReadOnlySpan<int> lane, long bytesMax)
    {
        foreach (int index in lane[..Math.Min(lane.Length, BatchRowsMax)])
        {
            _rows.PrefetchEntry(index);
        }

        int countMax = _rows.FitsBatch(lane[0]) ? Math.Min(lane.Length, BatchRowsMax) : 1;
        int bytes = _rows.BytesAt(lane[0]);
        int count = 1;
        while (count < countMax && _rows.FitsBatch(lane[count]) && bytes + _rows.BytesAt(lane[count]) <= bytesMax)
        {
            _rows.PrefetchBytes(lane[count]);
            bytes += _rows.BytesAt(lane[count]);
            count++;
        }

        var batch = new ImportLine[count];
        Memory<byte> free = GC.AllocateUninitializedArray<byte>(bytes);
        for (int i = 0; i < count; i++)
        {
            batch[i] = _rows.CopyLine(lane[i], free);
            free = free[batch[i].Bytes..];
        }

        return batch;
    }
}
