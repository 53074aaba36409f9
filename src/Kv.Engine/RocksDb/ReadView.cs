// Owns the reads that the newest state and a snapshot share; they differ in the read options only.
using System.Buffers;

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
        // Before the generation is chosen, since a table's drop can replace it.
        RowCache rows = database.Options.Rows;
        long stamp = rows.Stamp;
        using DatabaseHandle.Use use = database.Enter();
        if (family == ColumnFamily.Data && rows.TryRead(key, state, read))
        {
            return CachedRead.Found;
        }

        use.Database.State.Load.AddGet(family);
        byte* error = null;
        nint slice;
        fixed (byte* k = key)
        {
            slice = Native.GetPinned(
                use.Pointer, readOptions, use.Family(family), Native.OrEmpty(k), (nuint)key.Length, &error);
        }

        if (error is not null)
        {
            return RocksDbError.IsIncomplete(error)
                ? CachedRead.NotInMemory
                : throw Explain(use, error, family, key);
        }

        if (slice == 0)
        {
            return CachedRead.Absent;
        }

        try
        {
            // Of a table that is not open RocksDB 7 tells an empty value. One that truly is empty costs a read more.
            ReadOnlySpan<byte> value = Value(slice);
            if (value.IsEmpty)
            {
                return CachedRead.NotInMemory;
            }

            read(value, state);
            if (family == ColumnFamily.Data)
            {
                rows.Add(key, value, stamp);
            }
        }
        finally
        {
            Native.PinnedDestroy(slice);
        }

        return CachedRead.Found;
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
}
