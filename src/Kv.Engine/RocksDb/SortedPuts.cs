// Owns a run of small puts until they enter a native batch in key order. A memtable finds the place of a key faster
// when it is near the one before.
// Invariant: puts of the same key keep their order (Apply law).
using System.Buffers.Binary;
using System.Runtime.InteropServices;

namespace Kv.Engine.RocksDb;

internal sealed unsafe class SortedPuts
{
    /// <summary>To copy a larger row costs more than its place in the order saves.</summary>
    private const int RowBytesMax = 2 * 1024;

    private const int BytesMax = 512 * 1024;

    private readonly List<Row> _rows = [];
    private readonly List<ulong> _heads = [];
    private byte[] _bytes = [];
    private int _length;

    /// <summary>Of all keys.</summary>
    private int _sharedBytes;

    /// <summary>False = the run has to end before this put.</summary>
    public bool TryAdd(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        int end = _length + key.Length + value.Length;
        if (end - _length > RowBytesMax || end > BytesMax)
        {
            return false;
        }

        // A head is read as eight bytes, also at the end.
        if (_bytes.Length < end + sizeof(ulong))
        {
            Array.Resize(ref _bytes, Math.Min(2 * end, BytesMax) + sizeof(ulong));
        }

        _sharedBytes = _rows.Count == 0 ? key.Length : key.CommonPrefixLength(_bytes.AsSpan(0, _sharedBytes));
        key.CopyTo(_bytes.AsSpan(_length));
        value.CopyTo(_bytes.AsSpan(_length + key.Length));
        _rows.Add(new Row(_length, key.Length, value.Length));
        _length = end;
        return true;
    }

    /// <summary>Orders by the first five bytes in which keys can differ, then by arrival.</summary>
    public void MoveTo(nint batch, nint family)
    {
        const int HeadBytes = 5;
        const ulong IndexMask = ulong.MaxValue >> (8 * HeadBytes);
        foreach (Row row in _rows)
        {
            ulong head = BinaryPrimitives.ReadUInt64BigEndian(_bytes.AsSpan(row.Start + _sharedBytes));
            int ownBytes = Math.Min(HeadBytes, row.KeyBytes - _sharedBytes);
            _heads.Add((head & ~(ulong.MaxValue >> (8 * ownBytes))) | (uint)_heads.Count);
        }

        CollectionsMarshal.AsSpan(_heads).Sort();
        fixed (byte* bytes = _bytes)
        {
            foreach (ulong head in _heads)
            {
                Row row = _rows[(int)(head & IndexMask)];
                byte* key = bytes + row.Start;
                Native.BatchPut(batch, family, key, (nuint)row.KeyBytes, key + row.KeyBytes, (nuint)row.ValueBytes);
            }
        }

        Clear();
    }

    public void Clear()
    {
        _rows.Clear();
        _heads.Clear();
        _length = 0;
    }

    private readonly record struct Row(int Start, int KeyBytes, int ValueBytes);
}
