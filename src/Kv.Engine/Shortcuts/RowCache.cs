// Owns copies of recently read rows of data. Invariant: a row that it returns is the engine's newest (Cache law).
// Thread-safe; a lookup takes no lock.
using System.Buffers;
using System.Runtime.InteropServices;
using Kv.Base;

namespace Kv.Engine.Shortcuts;

/// <summary>
/// Rows lie in a ring, in which each overwrites the oldest. A row's position counts the bytes before it in all laps.
/// The hash of its key chooses the slot that has this position.
/// </summary>
internal sealed unsafe class RowCache : SafeHandle
{
    /// <summary>Of a row with its header. For larger ones the search is a small part of a get.</summary>
    public const int RowBytesMax = 2_048;

    private const int HeaderBytes = 2 * sizeof(ushort);
    private const int RingBytesPerSlot = 64;
    private const long NoRow = 0;

    private readonly Lock _lock = new();
    private readonly long _ringBytes;
    private readonly uint _slotCount;

    // Changed under the lock. Rows from _oldest to _next are whole.
    private long _oldest = 1;
    private long _next = 1;
    private long _begunChanges;

    private long _endedChanges;
    private long _hitCount;

    public RowCache(long bytes)
        : base(0, ownsHandle: true)
    {
        _slotCount = (uint)Math.Max(1, bytes / (RingBytesPerSlot + sizeof(long)));
        _ringBytes = (long)_slotCount * RingBytesPerSlot;

        // The last row of a lap extends beyond the ring. Pages that no row has reached take no memory.
        SetHandle((nint)NativeMemory.AllocZeroed((nuint)((_slotCount * sizeof(long)) + _ringBytes + RowBytesMax)));
    }

    public override bool IsInvalid => handle == 0;

    public long HitCount => Volatile.Read(ref _hitCount);

    public long UsedBytes => Math.Min(Volatile.Read(ref _next) - 1, _ringBytes);

    /// <summary>To be taken before a row is read from the engine, for <see cref="Add"/>.</summary>
    public long TakeStamp()
    {
        Preemption.At("engine.rows.stamp");
        return Volatile.Read(ref _endedChanges);
    }

    [System.Runtime.CompilerServices.SkipLocalsInit]
    public bool TryRead<TState>(ReadOnlySpan<byte> key, TState state, ReadOnlySpanAction<byte, TState> read)
    {
        Preemption.At("engine.rows.read");
        long position = Volatile.Read(ref SlotOf(key));
        Preemption.At("engine.rows.slot");
        if (position < Volatile.Read(ref _oldest))
        {
            return false;
        }

        // Another row may overwrite this one meanwhile, so the copy counts only after the second look at _oldest.
        Span<byte> place = PlaceOf(position);
        Preemption.At("engine.rows.header");
        (ushort keyBytes, ushort valueBytes) = MemoryMarshal.Read<Header>(place);
        if (keyBytes != key.Length || HeaderBytes + keyBytes + valueBytes > RowBytesMax)
        {
            return false;
        }

        Span<byte> row = stackalloc byte[RowBytesMax];
        Preemption.At("engine.rows.copy");
        place.Slice(HeaderBytes, keyBytes + valueBytes).CopyTo(row);
        Preemption.At("engine.rows.copied");
        Volatile.ReadBarrier();
        if (position < Volatile.Read(ref _oldest) || !row.StartsWith(key))
        {
            return false;
        }

        Interlocked.Increment(ref _hitCount);
        read(row.Slice(keyBytes, valueBytes), state);
        return true;
    }

    /// <summary>Keeps the row, unless a change was in progress at the stamp or has begun since.</summary>
    public void Add(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long stamp)
    {
        Preemption.At("engine.rows.add");
        int bytes = HeaderBytes + key.Length + value.Length;
        if (bytes > RowBytesMax || !_lock.TryEnter())
        {
            return;
        }

        try
        {
            if (_begunChanges != stamp)
            {
                return;
            }

            Interlocked.Exchange(ref _oldest, Math.Max(_oldest, _next + bytes - _ringBytes));
            Span<byte> place = PlaceOf(_next);
            MemoryMarshal.Write(place, new Header((ushort)key.Length, (ushort)value.Length));
            key.CopyTo(place[HeaderBytes..]);
            value.CopyTo(place[(HeaderBytes + key.Length)..]);
            Volatile.Write(ref SlotOf(key), _next);
            _next += bytes;
        }
        finally
        {
            _lock.Exit();
        }
    }

    /// <summary>Removes the rows that the batch may change. None is added until <see cref="EndChange"/>.</summary>
    public void BeginWrite(IRawBatch batch)
    {
        Preemption.At("engine.rows.write");
        lock (_lock)
        {
            _begunChanges++;
            BatchReader records = batch.Read(ColumnFamily.Data);
            while (_oldest < _next && records.TryRead(out byte kind, out ReadOnlySpan<byte> key))
            {
                if (kind == BatchReader.RangeDeletion)
                {
                    _oldest = _next;
                }
                else if (SlotOf(key) != NoRow)
                {
                    SlotOf(key) = NoRow;
                }
            }
        }
    }

    /// <summary>Removes all rows. None is added until <see cref="EndChange"/>.</summary>
    public void BeginTableChange()
    {
        Preemption.At("engine.rows.tables");
        lock (_lock)
        {
            _begunChanges++;
            _oldest = _next;
        }
    }

    public void EndChange()
    {
        Preemption.At("engine.rows.end");
        Interlocked.Increment(ref _endedChanges);
    }

    protected override bool ReleaseHandle()
    {
        NativeMemory.Free((void*)handle);
        return true;
    }

    // The hash is the same in every process, so that a simulation depends only on its seed.
    private ref long SlotOf(ReadOnlySpan<byte> key) => ref ((long*)handle)[Crc32C.Compute(key) % _slotCount];

    private Span<byte> PlaceOf(long position) =>
        new((byte*)((long*)handle + _slotCount) + (position % _ringBytes), RowBytesMax);

    private readonly record struct Header(ushort KeyBytes, ushort ValueBytes);
}
