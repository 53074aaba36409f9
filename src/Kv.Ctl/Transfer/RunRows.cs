// Owns the memory of an import's run, which the next run uses again. Keys and values lie outside the managed heap:
// the garbage collector lets garbage grow with the live data, which would double the memory of an import.
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics.X86;
using Kv.Recovery.Data;

namespace Kv.Ctl.Transfer;

internal sealed unsafe class RunRows : IDisposable
{
    private readonly List<Entry> _entries = [];

    /// <summary>By the index of their rows, since few rows have one.</summary>
    private readonly Dictionary<int, RowCondition> _conditions = [];
    private byte* _start;
    private int _capacityBytes;
    private int _usedBytes;

    public int Count => _entries.Count;

    private Span<byte> Bytes => new(_start, _capacityBytes);

    public void Clear()
    {
        _entries.Clear();
        _conditions.Clear();
        _usedBytes = 0;
    }

    public void Add(ImportLine line)
    {
        if (_usedBytes + line.Bytes > _capacityBytes)
        {
            // Pages take memory only once they are written.
            int capacityBytes = 2 * (_usedBytes + line.Bytes);
            _start = (byte*)NativeMemory.Realloc(_start, (nuint)capacityBytes);
            _capacityBytes = capacityBytes;
        }

        KeyValueRow row = line.Row;
        if (row.Condition is { } condition)
        {
            _conditions[Count] = condition;
        }

        row.Key.Span.CopyTo(Bytes[_usedBytes..]);
        row.Value.Span.CopyTo(Bytes[(_usedBytes + row.Key.Length)..]);
        _entries.Add(new Entry(
            line.Line,
            ExpiresTicks: row.Expires?.UtcTicks ?? Entry.None,
            Sequence: row.Sequence ?? Entry.None,
            Start: _usedBytes,
            KeyBytes: row.Key.Length,
            ValueBytes: row.IsAbsent ? Entry.None : row.Value.Length));
        _usedBytes += line.Bytes;
    }

    /// <summary>It is valid until the rows change.</summary>
    public ReadOnlySpan<byte> KeyAt(int index) => Bytes.Slice(At(index).Start, At(index).KeyBytes);

    /// <summary>Of its key and value.</summary>
    public int BytesAt(int index) => At(index).KeyBytes + Math.Max(0, At(index).ValueBytes);

    /// <summary>A sequence or a condition takes calls of its own.</summary>
    public bool FitsBatch(int index) =>
        At(index) is { ValueBytes: not Entry.None, Sequence: Entry.None } && !_conditions.ContainsKey(index);

    /// <summary>
    /// Sorted rows lie anywhere in memory, so the processor is asked for them before they are needed.
    /// </summary>
    public void PrefetchEntry(int index) => Prefetch((byte*)Unsafe.AsPointer(ref At(index)), sizeof(Entry));

    /// <inheritdoc cref="PrefetchEntry"/>
    public void PrefetchBytes(int index) => Prefetch(_start + At(index).Start, BytesAt(index));

    /// <summary>The line, with its key and value copied to the start of <paramref name="memory"/>.</summary>
    public ImportLine CopyLine(int index, Memory<byte> memory)
    {
        Entry entry = At(index);
        memory = memory[..BytesAt(index)];
        Bytes.Slice(entry.Start, memory.Length).CopyTo(memory.Span);
        return new ImportLine(entry.Line, new KeyValueRow(memory[..entry.KeyBytes], memory[entry.KeyBytes..])
        {
            IsAbsent = entry.ValueBytes == Entry.None,
            Expires = entry.ExpiresTicks == Entry.None ? null : new DateTimeOffset(entry.ExpiresTicks, TimeSpan.Zero),
            Sequence = entry.Sequence == Entry.None ? null : entry.Sequence,
            Condition = _conditions.GetValueOrDefault(index),
        });
    }

    public void Dispose()
    {
        Clear();
        NativeMemory.Free(_start);
        _start = null;
        _capacityBytes = 0;
    }

    private static void Prefetch(byte* start, int length)
    {
        const int LineBytes = 64;
        const int BytesMax = 512;
        for (int offset = 0; Sse.IsSupported && offset < Math.Min(length, BytesMax) + LineBytes; offset += LineBytes)
        {
            Sse.Prefetch1(start + offset);
        }
    }

    private ref Entry At(int index) => ref CollectionsMarshal.AsSpan(_entries)[index];

    private readonly record struct Entry(
        long Line, long ExpiresTicks, long Sequence, int Start, int KeyBytes, int ValueBytes)
    {
        public const int None = -1;
    }
}
