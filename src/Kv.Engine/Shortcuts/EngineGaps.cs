// Owns the known gaps of both families, and the order in which a view takes them (Gap law). Thread-safe.
using Kv.Base;

namespace Kv.Engine.Shortcuts;

/// <summary>The gaps that hold for one view of the engine.</summary>
internal readonly record struct ViewGaps(GapList Data, GapList Aux)
{
    public GapList Of(ColumnFamily family) => family == ColumnFamily.Data ? Data : Aux;
}

internal sealed class EngineGaps
{
    private const int ViewAttemptsMax = 8;
    private const int RangesPerBatchMax = 16;

    private readonly KnownGaps _data = new(ColumnFamily.Data);
    private readonly KnownGaps _aux = new(ColumnFamily.Aux);
    private long _deletedCount;
    private long _scannedCount;

    /// <summary>The gaps that came from deleted ranges.</summary>
    public long DeletedCount => Volatile.Read(ref _deletedCount);

    /// <summary>The gaps that scans have found.</summary>
    public long ScannedCount => Volatile.Read(ref _scannedCount);

    public void CountScanned(int count) => Interlocked.Add(ref _scannedCount, count);

    public KnownGaps Of(ColumnFamily family) => family switch
    {
        ColumnFamily.Data => _data,
        ColumnFamily.Aux => _aux,
        _ => throw Invariant.Unreachable(family),
    };

    /// <summary>Takes a snapshot or an iterator, together with the gaps of the same moment.</summary>
    public TView TakeView<TState, TView>(TState state, Func<TState, TView> take, out ViewGaps gaps)
        where TView : IDisposable
    {
        for (int attempt = 0; attempt < ViewAttemptsMax; attempt++)
        {
            gaps = ReadCurrent();
            TView view = take(state);
            if (gaps == ReadCurrent())
            {
                return view;
            }

            view.Dispose();
        }

        gaps = new ViewGaps(GapList.Empty, GapList.Empty);
        return take(state);
    }

    public void BeginWrite(IRawBatch batch)
    {
        _data.BeginWrite(batch);
        _aux.BeginWrite(batch);
    }

    public void EndWrite(IRawBatch batch)
    {
        _data.EndWrite(batch);
        _aux.EndWrite(batch);
    }

    /// <summary>
    /// Deleted ranges become gaps at once, since RocksDB does not count the rows that it skips under them.
    /// </summary>
    public (KnownGaps, GapList)[] BeginDeletes(IRawBatch batch) =>
        batch.Deleted is { } ranges ? [.. ranges.Take(RangesPerBatchMax).Select(BeginCheck)] : [];

    public void EndDeletes((KnownGaps, GapList)[] checks, bool isWritten)
    {
        foreach ((KnownGaps gaps, GapList candidate) in checks)
        {
            Interlocked.Add(ref _deletedCount, gaps.EndCheck(candidate, liveKeys: isWritten ? [] : null));
        }
    }

    public void BeginTableChange()
    {
        _data.BeginTableChange();
        _aux.BeginTableChange();
    }

    public void EndTableChange()
    {
        _data.EndTableChange();
        _aux.EndTableChange();
    }

    /// <inheritdoc cref="KnownGaps.Step"/>
    public void Step()
    {
        _data.Step();
        _aux.Step();
    }

    private ViewGaps ReadCurrent()
    {
        Preemption.At("engine.gaps.current");
        return new ViewGaps(_data.Current, _aux.Current);
    }

    private (KnownGaps, GapList) BeginCheck(DeletedRange range) =>
        (Of(range.Family), Of(range.Family).BeginCheck(range.Start, range.End));
}
