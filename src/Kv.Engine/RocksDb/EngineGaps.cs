// Owns the order in which writes and views of the engine use its known gaps (Gap law). Thread-safe.
namespace Kv.Engine.RocksDb;

/// <summary>The gaps that hold for one view of the engine.</summary>
internal readonly record struct ViewGaps(GapList Data, GapList Aux)
{
    public GapList Of(ColumnFamily family) => family == ColumnFamily.Data ? Data : Aux;
}

internal sealed unsafe class EngineGaps
{
    private const int ViewAttemptsMax = 8;
    private const int RangesPerBatchMax = 16;

    private readonly KnownGaps _data = new(ColumnFamily.Data);
    private readonly KnownGaps _aux = new(ColumnFamily.Aux);

    private ViewGaps Current => new(_data.Current, _aux.Current);

    public KnownGaps Of(ColumnFamily family) => family switch
    {
        ColumnFamily.Data => _data,
        ColumnFamily.Aux => _aux,
        _ => throw Base.Invariant.Unreachable(family),
    };

    /// <summary>Takes a snapshot or an iterator, together with the gaps of the same moment.</summary>
    public TView TakeView<TState, TView>(TState state, Func<TState, TView> take, out ViewGaps gaps)
        where TView : IDisposable
    {
        for (int attempt = 0; attempt < ViewAttemptsMax; attempt++)
        {
            gaps = Current;
            TView view = take(state);
            if (gaps == Current)
            {
                return view;
            }

            view.Dispose();
        }

        gaps = new ViewGaps(GapList.Empty, GapList.Empty);
        return take(state);
    }

    /// <summary>Writes the batch, and returns RocksDB's error or null.</summary>
    /// <remarks>
    /// Deleted ranges become gaps at once, since RocksDB does not count the rows that it skips under them.
    /// </remarks>
    public byte* Write(DatabaseHandle database, RocksDbBatch batch, NativeObject options)
    {
        var bytes = new BatchBytes(batch.For(database), database);
        _data.BeginWrite(bytes);
        _aux.BeginWrite(bytes);
        (KnownGaps Gaps, GapList Candidate)[] checks = batch.Deleted is { } ranges
            ? [.. ranges.Take(RangesPerBatchMax).Select(BeginCheck)]
            : [];

        byte* error = null;
        Native.Write(database.Pointer, options.Pointer, bytes.Batch, &error);

        _data.EndWrite(bytes);
        _aux.EndWrite(bytes);
        foreach ((KnownGaps gaps, GapList candidate) in checks)
        {
            gaps.EndCheck(candidate, liveKeys: error is null ? [] : null);
        }

        return error;
    }

    /// <summary>Ingests or drops a table.</summary>
    public TResult ChangeTables<TResult>(Func<TResult> change)
    {
        _data.BeginTableChange();
        _aux.BeginTableChange();
        try
        {
            return change();
        }
        finally
        {
            _data.EndTableChange();
            _aux.EndTableChange();
        }
    }

    /// <inheritdoc cref="KnownGaps.Step"/>
    public void Step()
    {
        _data.Step();
        _aux.Step();
    }

    private (KnownGaps, GapList) BeginCheck(DeletedRange range) =>
        (Of(range.Family), Of(range.Family).BeginCheck(range.Start, range.End));
}
