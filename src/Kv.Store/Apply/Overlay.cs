// Owns what has been written but is not in the engine yet, as a map of our own, so that the conditions of later writes
// see it (Apply law). The same over every engine.
//
// Invariants: ranges do not touch each other; a row inside a range was written after the range was deleted.
using System.Runtime.InteropServices;
using Kv.Base;
using Kv.Engine;

namespace Kv.Store.Apply;

/// <summary>Puts, deletes and deleted ranges of the families that hold a region's data, the newest winning.</summary>
internal sealed class Overlay
{
    private readonly Layer _data = new();
    private readonly Layer _aux = new();

    /// <summary>The families that it covers.</summary>
    public static ReadOnlySpan<ColumnFamily> Families => [ColumnFamily.Data, ColumnFamily.Aux];

    /// <summary>Rows and ranges.</summary>
    public int Count => _data.Count + _aux.Count;

    /// <summary>Keys and values of the rows.</summary>
    public long RowBytes => _data.RowBytes + _aux.RowBytes;

    /// <summary>The array is kept: it must not change afterwards. A null value is a delete.</summary>
    public void Set(ColumnFamily family, byte[] key, byte[]? value) => LayerOf(family).Set(key, value);

    /// <summary>Deletes [start, end), which is not empty. The arrays are kept.</summary>
    public void DeleteRange(ColumnFamily family, byte[] start, byte[] end) => LayerOf(family).DeleteRange(start, end);

    /// <summary>
    /// Whether the overlay knows about the key; then <paramref name="value"/> is what it holds, null = absent. False:
    /// what lies below the overlay holds.
    /// </summary>
    public bool TryFind(ColumnFamily family, byte[] key, out byte[]? value) => LayerOf(family).TryFind(key, out value);

    /// <summary>
    /// Each key once, in any order. Deleting the ranges first and then writing the rows gives the overlay's state.
    /// </summary>
    public IEnumerable<Row> Rows(ColumnFamily family) => LayerOf(family).Rows;

    public IEnumerable<DeletedRange> Ranges(ColumnFamily family) => LayerOf(family).Ranges;

    public void Clear()
    {
        _data.Clear();
        _aux.Clear();
    }

    private Layer LayerOf(ColumnFamily family) => family switch
    {
        ColumnFamily.Data => _data,
        ColumnFamily.Aux => _aux,
        _ => throw Invariant.Unreachable(family),
    };

    private sealed class Layer
    {
        /// <summary>Clearing a table costs as much as its capacity, which most writes do not need.</summary>
        private const int KeptCapacityMax = 4_096;

        private readonly Dictionary<byte[], byte[]?> _rows = new(KeyOrder.Instance);
        private readonly SortedSet<DeletedRange> _ranges = new(RangeOrder.Instance);

        /// <summary>The keys of the rows, from the first deleted range on: only ranges need them in order.</summary>
        private SortedSet<byte[]>? _keys;

        public IEnumerable<Row> Rows => _rows.Select(static row => new Row(row.Key, row.Value));

        public IEnumerable<DeletedRange> Ranges => _ranges;

        public int Count => _rows.Count + _ranges.Count;

        public long RowBytes { get; private set; }

        public void Set(byte[] key, byte[]? value)
        {
            ref byte[]? held = ref CollectionsMarshal.GetValueRefOrAddDefault(_rows, key, out bool isKnown);
            RowBytes += (isKnown ? 0 : key.Length) + (value?.Length ?? 0) - (held?.Length ?? 0);
            held = value;
            _keys?.Add(key);
        }

        public bool TryFind(byte[] key, out byte[]? value)
        {
            value = null;
            return (_rows.Count > 0 && _rows.TryGetValue(key, out value))
                || (LastStartingAtOrBelow(key) is { } range && key.AsSpan().SequenceCompareTo(range.End) < 0);
        }

        public void DeleteRange(byte[] start, byte[] end)
        {
            Invariant.Require(start.AsSpan().SequenceCompareTo(end) < 0);
            RemoveRows(start, end);
            if (LastStartingAtOrBelow(start) is { } before && before.End.AsSpan().SequenceCompareTo(start) >= 0)
            {
                _ranges.Remove(before);
                start = before.Start;
                end = Greater(before.End, end);
            }

            if (_ranges.Count > 0)
            {
                var inside = new List<DeletedRange>(
                    _ranges.GetViewBetween(new DeletedRange(start, []), new DeletedRange(end, [])));
                foreach (DeletedRange range in inside)
                {
                    _ranges.Remove(range);
                    end = Greater(range.End, end);
                }
            }

            _ranges.Add(new DeletedRange(start, end));
        }

        public void Clear()
        {
            _rows.Clear();
            if (_rows.Capacity > KeptCapacityMax)
            {
                _rows.TrimExcess();
            }

            _keys = null;
            _ranges.Clear();
            RowBytes = 0;
        }

        private static byte[] Greater(byte[] one, byte[] other) =>
            one.AsSpan().SequenceCompareTo(other) > 0 ? one : other;

        private void RemoveRows(byte[] start, byte[] end)
        {
            _keys ??= new SortedSet<byte[]>(_rows.Keys, KeyOrder.Instance);
            foreach (byte[] key in _keys.GetViewBetween(start, end).ToArray())
            {
                if (key.AsSpan().SequenceCompareTo(end) < 0)
                {
                    _keys.Remove(key);
                    _rows.Remove(key, out byte[]? value);
                    RowBytes -= key.Length + (value?.Length ?? 0);
                }
            }
        }

        private DeletedRange? LastStartingAtOrBelow(byte[] key) => _ranges.Count == 0
            ? null
            : _ranges.GetViewBetween(new DeletedRange([], []), new DeletedRange(key, [])).Max;
    }

    internal readonly record struct Row(byte[] Key, byte[]? Value);

    internal sealed record DeletedRange(byte[] Start, byte[] End);

    private sealed class RangeOrder : IComparer<DeletedRange>
    {
        public static readonly RangeOrder Instance = new();

        public int Compare(DeletedRange? x, DeletedRange? y) => KeyOrder.Instance.Compare(x!.Start, y!.Start);
    }
}
