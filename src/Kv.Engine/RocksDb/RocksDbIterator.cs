// Owns one native iterator with the bounds it points to. Invariants: key and value are taken only while it stands on a
// key; the end of a walk is told from a failed read on every move; the database outlives it.
using System.Runtime.InteropServices;
using Kv.Base;
using Kv.Engine.Shortcuts;

namespace Kv.Engine.RocksDb;

internal sealed unsafe class RocksDbIterator : IRawIterator
{
    private readonly IteratorHandle _handle;
    private bool _valid;
    private byte* _key;
    private int _keyLength;
    private nint _counters;

    internal RocksDbIterator(
        DatabaseHandle database,
        ColumnFamily family,
        nint snapshot,
        ReadOnlySpan<byte> start,
        ReadOnlyMemory<byte>? end,
        WalkKind kind = WalkKind.Short)
    {
        _handle = new IteratorHandle(database, family, snapshot, start, end, kind);
        if (kind == WalkKind.Short)
        {
            database.State.Load.AddScan(family);
        }
    }

    public bool Valid => _valid;

    public ReadOnlySpan<byte> Key
    {
        get
        {
            Invariant.Require(_valid);
            return new ReadOnlySpan<byte>(_key, _keyLength);
        }
    }

    public ReadOnlySpan<byte> Value
    {
        get
        {
            Invariant.Require(_valid);
            nuint length;
            byte* value = Native.IteratorValue(_handle.Pointer, &length);
            GC.KeepAlive(_handle);
            return new ReadOnlySpan<byte>(value, checked((int)length));
        }
    }

    public void SeekToFirst()
    {
        Native.IteratorSeekToFirst(Live());
        Settle();
    }

    public void SeekToLast()
    {
        Native.IteratorSeekToLast(Live());
        Settle();
    }

    public void Seek(ReadOnlySpan<byte> key)
    {
        fixed (byte* k = key)
        {
            Native.IteratorSeek(Live(), Native.OrEmpty(k), (nuint)key.Length);
        }

        Settle();
    }

    public void SeekForPrev(ReadOnlySpan<byte> key)
    {
        fixed (byte* k = key)
        {
            Native.IteratorSeekForPrev(Live(), Native.OrEmpty(k), (nuint)key.Length);
        }

        Settle();
    }

    public void Next()
    {
        Invariant.Require(_valid);
        Native.IteratorNext(_handle.Pointer);
        Settle();
    }

    public void Prev()
    {
        Invariant.Require(_valid);
        Native.IteratorPrev(_handle.Pointer);
        Settle();
    }

    /// <summary>Replaces the interface's default, which would make several interface calls for each row.</summary>
    public void NextWhile(RowTest accepts)
    {
        while (_valid && accepts(Key, Value))
        {
            Next();
        }
    }

    public long StartCounting()
    {
        _counters = SkippedTombstones.StartCounting();
        return SkippedTombstones.Read(_counters);
    }

    public long SkippedSince(long start) => SkippedTombstones.Read(_counters) - start;

    public void StopCounting() => SkippedTombstones.StopCounting();

    public void SetBounds(ReadOnlySpan<byte> start, ReadOnlySpan<byte> end)
    {
        Invariant.Require(!start.IsEmpty && !end.IsEmpty);
        ObjectDisposedException.ThrowIf(_handle.IsClosed, this);
        _valid = false;
        _handle.SetBounds(start, end);
    }

    public void Dispose()
    {
        _valid = false;
        _handle.Dispose();
    }

    private nint Live()
    {
        ObjectDisposedException.ThrowIf(_handle.IsClosed, this);
        return _handle.Pointer;
    }

    private void Settle()
    {
        _valid = Native.IteratorValid(_handle.Pointer) != 0;
        if (_valid)
        {
            nuint length;
            _key = Native.IteratorKey(_handle.Pointer, &length);
            _keyLength = checked((int)length);
        }
        else
        {
            byte* error = null;
            Native.IteratorError(_handle.Pointer, &error);
            if (error is not null)
            {
                throw _handle.Explain(error);
            }
        }

        GC.KeepAlive(_handle);
    }

    private sealed class IteratorHandle : SafeHandle
    {
        private const int MemoryTableTier = 3;

        private readonly DatabaseHandle _database;
        private readonly nint _readOptions;
        private byte* _bounds;
        private (ColumnFamily Family, WalkKind Kind, int StartBytes, int EndBytes) _walk;

        internal IteratorHandle(
            DatabaseHandle database,
            ColumnFamily family,
            nint snapshot,
            ReadOnlySpan<byte> start,
            ReadOnlyMemory<byte>? end,
            WalkKind kind)
            : base(0, ownsHandle: true)
        {
            _database = database.Hold();
            _readOptions = Native.ReadOptionsCreate();
            Native.ReadOptionsSetBackgroundPurge(_readOptions, 1);
            if (snapshot != 0)
            {
                Native.ReadOptionsSetSnapshot(_readOptions, snapshot);
            }

            // Checksums are looked at by every read of a file.
            Native.ReadOptionsSetFillCache(_readOptions, kind is WalkKind.Long or WalkKind.Keys ? (byte)0 : (byte)1);
            Native.ReadOptionsSetSkipBlobs(_readOptions, kind == WalkKind.Keys ? (byte)1 : (byte)0);
            if (kind == WalkKind.MemoryTables)
            {
                Native.ReadOptionsSetReadTier(_readOptions, MemoryTableTier);
            }

            _walk = (family, kind, 0, 0);
            SetBounds(start, end.GetValueOrDefault().Span);
            SetHandle(Native.CreateIterator(_database.Pointer, _readOptions, _database.Family(family)));
        }

        public override bool IsInvalid => handle == 0;

        internal nint Pointer => handle;

        /// <summary>The C API keeps pointers to the bounds, so they are copied to native memory.</summary>
        internal void SetBounds(ReadOnlySpan<byte> start, ReadOnlySpan<byte> end)
        {
            _bounds = (byte*)NativeMemory.Realloc(_bounds, (nuint)(start.Length + end.Length + 1));
            (_walk.StartBytes, _walk.EndBytes) = (start.Length, end.Length);
            if (start.Length > 0)
            {
                start.CopyTo(new Span<byte>(_bounds, start.Length));
                Native.ReadOptionsSetLowerBound(_readOptions, _bounds, (nuint)start.Length);
            }

            if (end.Length > 0)
            {
                end.CopyTo(new Span<byte>(_bounds + start.Length, end.Length));
                Native.ReadOptionsSetUpperBound(_readOptions, _bounds + start.Length, (nuint)end.Length);
            }
        }

        internal EngineException Explain(byte* error)
        {
            if (_walk.Kind == WalkKind.Keys)
            {
                return _database.Damage.Explain(_database, RocksDbError.Take(error), DamageLog.Read, "iterate");
            }

            byte[] bounds = new ReadOnlySpan<byte>(_bounds, _walk.StartBytes + _walk.EndBytes).ToArray();
            return _database.Damage.ExplainRead(
                _database, error, "iterate", _walk.Family, bounds[.._walk.StartBytes], bounds[_walk.StartBytes..]);
        }

        protected override bool ReleaseHandle()
        {
            Native.IteratorDestroy(handle);
            Native.ReadOptionsDestroy(_readOptions);
            NativeMemory.Free(_bounds);
            _database.DangerousRelease();
            return true;
        }
    }
}
