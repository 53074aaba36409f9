// Owns consecutive rows of an import until they are written in key order. A batch of neighbours goes to one region, and
// stores compact sorted rows less often.
// Invariant: the rows of one key leave in the order in which they came.
using System.Buffers.Binary;
using System.Runtime.InteropServices;

namespace Kv.Ctl.Transfer;

/// <param name="budgetBytes">The run is full once its rows take so much memory.</param>
internal sealed class ImportRun(long budgetBytes)
{
    /// <summary>The first run is small, so that an import writes at once, and shows a denial at once.</summary>
    public const long FirstBytes = 16 << 10;

    public const int BatchRowsMax = 128;

    /// <summary>The memory of a row beside its key and value. It also bounds the lines before a checkpoint.</summary>
    private const int LineBytes = 128;

    /// <summary>Rows that come in order gain nothing from a longer run.</summary>
    private const long SortedBytesMax = 2 << 20;

    /// <summary>Rows are kept in arrays of this size, which the garbage collector does not move.</summary>
    private const int ChunkBytes = 2 << 20;

    private const int Growth = 4;

    /// <summary>Rows from all over the key space are written at so many places, which keeps many stores busy.</summary>
    private const int LaneCount = 8;

    private readonly List<ImportLine> _lines = [];
    private Memory<byte> _unused;
    private long _bytes;
    private bool _isSorted = true;

    /// <summary>Of the key that all keys begin with.</summary>
    private int _sharedBytes;

    public int Count => _lines.Count;

    public bool IsFull => _bytes >= budgetBytes;

    /// <summary>Counts a line that has nothing to write.</summary>
    public void Skip() => _bytes += LineBytes;

    public void Add(ImportLine line)
    {
        ReadOnlySpan<byte> key = line.Row.Key.Span;
        _sharedBytes = _lines.Count == 0 ? key.Length : key.CommonPrefixLength(KeyAt(0)[.._sharedBytes]);
        _isSorted = _isSorted && (_lines.Count == 0 || KeyAt(_lines.Count - 1).SequenceCompareTo(key) <= 0);
        _lines.Add(line with { Row = line.Row with { Key = Keep(line.Row.Key), Value = Keep(line.Row.Value) } });
        _bytes += LineBytes + line.Bytes;
    }

    /// <summary>The empty run that follows this one.</summary>
    public ImportRun Next(long bytesMax)
    {
        long most = _isSorted && _lines.Count > 1 ? Math.Min(SortedBytesMax, bytesMax) : bytesMax;
        return new ImportRun(IsFull ? Math.Min(Growth * budgetBytes, most) : budgetBytes);
    }

    /// <summary>The rows in batches, each in key order.</summary>
    /// <param name="batchBytes">Is asked for each batch. Only a single row may exceed it.</param>
    public IEnumerable<ImportLine[]> Batches(Func<long> batchBytes)
    {
        int[] order = [.. Enumerable.Range(0, _lines.Count)];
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

    private ReadOnlyMemory<byte> Keep(ReadOnlyMemory<byte> bytes)
    {
        int chunkBytes = (int)Math.Min(budgetBytes, ChunkBytes);
        if (bytes.Length > chunkBytes / 16)
        {
            return bytes;
        }

        if (bytes.Length > _unused.Length)
        {
            _unused = GC.AllocateUninitializedArray<byte>(chunkBytes);
        }

        Memory<byte> kept = _unused[..bytes.Length];
        _unused = _unused[bytes.Length..];
        bytes.CopyTo(kept);
        return kept;
    }

    private ReadOnlySpan<byte> KeyAt(int index) => CollectionsMarshal.AsSpan(_lines)[index].Row.Key.Span;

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
        ImportLine first = _lines[lane[0]];
        int countMax = first.FitsBatch ? Math.Min(lane.Length, BatchRowsMax) : 1;
        long bytes = first.Bytes;
        int count = 1;
        for (; count < countMax; count++)
        {
            ImportLine next = _lines[lane[count]];
            bytes += next.Bytes;
            if (!next.FitsBatch || bytes > bytesMax)
            {
                break;
            }
        }

        var batch = new ImportLine[count];
        for (int i = 0; i < count; i++)
        {
            batch[i] = _lines[lane[i]];
        }

        return batch;
    }
}
