// Owns the reads that the newest state and a snapshot share; they differ in the read options only.
using System.Buffers;
using Kv.Engine.Shortcuts;

namespace Kv.Engine.RocksDb;

internal static unsafe class ReadView
{
    internal static byte[]? Get(DatabaseHandle database, nint readOptions, ColumnFamily family, ReadOnlySpan<byte> key)
    {
        using DatabaseHandle.Use use = database.Enter();
        nint slice = Pin(use, readOptions, family, key);
        if (slice == 0)
        {
            return null;
        }

        byte[] value = Value(slice).ToArray();
        Native.PinnedDestroy(slice);
        return value;
    }

    internal static bool TryRead<TState>(
        DatabaseHandle database,
        nint readOptions,
        ColumnFamily family,
        ReadOnlySpan<byte> key,
        TState state,
        ReadOnlySpanAction<byte, TState> read)
    {
        using DatabaseHandle.Use use = database.Enter();
        nint slice = Pin(use, readOptions, family, key);
        if (slice == 0)
        {
            return false;
        }

        try
        {
            read(Value(slice), state);
        }
        finally
        {
            Native.PinnedDestroy(slice);
        }

        return true;
    }

    internal static CachedRead TryReadCached<TState>(
        DatabaseHandle database,
        nint readOptions,
        ColumnFamily family,
        ReadOnlySpan<byte> key,
        TState state,
        ReadOnlySpanAction<byte, TState> read)
    {
        // This also keeps the memory of the row cache.
        using DatabaseHandle.Use use = database.Enter();
        var get = new PinnedGet(use, readOptions);
        try
        {
            return use.Database.Shortcuts.Read(ref get, family, key, state, read);
        }
        finally
        {
            get.Release();
        }
    }

    private static nint Pin(DatabaseHandle.Use use, nint readOptions, ColumnFamily family, ReadOnlySpan<byte> key)
    {
        use.Database.State.Load.AddGet(family);
        byte* error = null;
        fixed (byte* k = key)
        {
            nint slice = Native.GetPinned(
                use.Pointer, readOptions, use.Family(family), Native.OrEmpty(k), (nuint)key.Length, &error);
            return error is null ? slice : throw Explain(use, error, family, key);
        }
    }

    private static EngineException Explain(
        DatabaseHandle.Use use, byte* error, ColumnFamily family, ReadOnlySpan<byte> key) =>
        use.Database.Damage.ExplainRead(use.Database, error, "get", family, key.ToArray(), [.. key, 0]);

    private static ReadOnlySpan<byte> Value(nint slice)
    {
        nuint length;
        byte* value = Native.PinnedValue(slice, &length);
        return new ReadOnlySpan<byte>(value, checked((int)length));
    }

    private ref struct PinnedGet(DatabaseHandle.Use use, nint readOptions) : IRawGet
    {
        private readonly DatabaseHandle.Use _use = use;
        private nint _slice;

        public CachedRead Read(ColumnFamily family, ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value)
        {
            value = default;
            if (_use.Database.IsReplaced)
            {
                // A table was dropped, perhaps before the cache's stamp, so this generation's rows must not be cached.
                return CachedRead.NotInMemory;
            }

            _use.Database.State.Load.AddGet(family);
            byte* error = null;
            fixed (byte* k = key)
            {
                _slice = Native.GetPinned(
                    _use.Pointer, readOptions, _use.Family(family), Native.OrEmpty(k), (nuint)key.Length, &error);
            }

            if (error is not null)
            {
                return RocksDbError.IsIncomplete(error)
                    ? CachedRead.NotInMemory
                    : throw Explain(_use, error, family, key);
            }

            if (_slice == 0)
            {
                return CachedRead.Absent;
            }

            // Of a table that is not open RocksDB 7 tells an empty value. One that truly is empty costs a read more.
            value = Value(_slice);
            return value.IsEmpty ? CachedRead.NotInMemory : CachedRead.Found;
        }

        public readonly void Release()
        {
            if (_slice != 0)
            {
                Native.PinnedDestroy(_slice);
            }
        }
    }
}
