// Owns the memory of an import's run. It holds no references, so the garbage collector has nothing to trace or move,
// and the next run uses it again.
using System.Runtime.InteropServices;
using Kv.Ctl.Data;

namespace Kv.Ctl.Transfer;

internal sealed class RunRows
{
    private readonly List<Entry> _entries = [];
    private byte[] _bytes = [];
    private int _usedBytes;

    public int Count => _entries.Count;

    /// <summary>Removes all rows, and makes room for keys and values of so many bytes.</summary>
    public void Clear(int capacityBytes)
    {
        _entries.Clear();
        _usedBytes = 0;
        if (capacityBytes > _bytes.Length)
        {
            _bytes = GC.AllocateUninitializedArray<byte>(capacityBytes);
        }
    }

    public void Add(ImportLine line)
    {
        KeyValueRow row = line.Row;
        row.Key.Span.CopyTo(_bytes.AsSpan(_usedBytes));
        row.Value.Span.CopyTo(_bytes.AsSpan(_usedBytes + row.Key.Length));
        _entries.Add(new Entry(
            line.Line,
            ExpiresTicks: row.Expires?.UtcTicks ?? Entry.None,
            Sequence: row.Sequence ?? Entry.None,
            Start: _usedBytes,
            KeyBytes: row.Key.Length,
            ValueBytes: row.IsAbsent ? Entry.None : row.Value.Length));
        _usedBytes += line.Bytes;
    }

    public ReadOnlySpan<byte> KeyAt(int index)
    {
        ref Entry entry = ref CollectionsMarshal.AsSpan(_entries)[index];
        return _bytes.AsSpan(entry.Start, entry.KeyBytes);
    }

    /// <summary>Its key and value are valid until <see cref="Clear"/>.</summary>
    public ImportLine LineAt(int index)
    {
        Entry entry = _entries[index];
        ReadOnlyMemory<byte> key = _bytes.AsMemory(entry.Start, entry.KeyBytes);
        ReadOnlyMemory<byte> value = _bytes.AsMemory(entry.Start + entry.KeyBytes, Math.Max(0, entry.ValueBytes));
        return new ImportLine(entry.Line, new KeyValueRow(key, value)
        {
            IsAbsent = entry.ValueBytes == Entry.None,
            Expires = entry.ExpiresTicks == Entry.None ? null : new DateTimeOffset(entry.ExpiresTicks, TimeSpan.Zero),
            Sequence = entry.Sequence == Entry.None ? null : entry.Sequence,
        });
    }

    private readonly record struct Entry(
        long Line, long ExpiresTicks, long Sequence, int Start, int KeyBytes, int ValueBytes)
    {
        public const int None = -1;
    }
}
