// Owns the order in which the gets, writes and table changes of either engine use the row cache and the gaps.
// Invariant: both know of a change from before it is visible until after it (Cache and Gap laws). Thread-safe.
using System.Buffers;

namespace Kv.Engine.Shortcuts;

internal readonly record struct EngineShortcuts(RowCache Rows, EngineGaps Gaps)
{
    public CachedRead Read<TGet, TState>(
        ref TGet raw, ColumnFamily family, ReadOnlySpan<byte> key, TState state, ReadOnlySpanAction<byte, TState> read)
        where TGet : IRawGet, allows ref struct
    {
        if (family == ColumnFamily.Data && Rows.TryRead(key, state, read))
        {
            return CachedRead.Found;
        }

        long stamp = Rows.TakeStamp();
        CachedRead result = raw.Read(family, key, out ReadOnlySpan<byte> value);
        if (result == CachedRead.Found)
        {
            read(value, state);
            if (family == ColumnFamily.Data)
            {
                Rows.Add(key, value, stamp);
            }
        }

        return result;
    }

    /// <summary>Calls <paramref name="write"/>, which writes the batch or throws.</summary>
    public void Write<TState>(IRawBatch batch, TState state, Action<TState> write)
    {
        Rows.BeginWrite(batch);
        Gaps.BeginWrite(batch);
        (KnownGaps, GapList)[] checks = Gaps.BeginDeletes(batch);
        bool isWritten = false;
        try
        {
            write(state);
            isWritten = true;
        }
        finally
        {
            Gaps.EndWrite(batch);
            Gaps.EndDeletes(checks, isWritten);
            Rows.EndChange();
        }
    }

    /// <summary>Calls <paramref name="change"/>, which ingests or drops a table.</summary>
    public TResult ChangeTables<TResult>(Func<TResult> change)
    {
        Rows.BeginTableChange();
        Gaps.BeginTableChange();
        try
        {
            return change();
        }
        finally
        {
            Gaps.EndTableChange();
            Rows.EndChange();
        }
    }
}
