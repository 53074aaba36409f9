// Owns what the row cache and the gaps need from an engine. A raw operation uses neither of them.
namespace Kv.Engine.Shortcuts;

/// <summary>The engine under a <see cref="GapIterator"/>.</summary>
internal interface IRawEngine
{
    EngineGaps Gaps { get; }

    /// <summary>Opens an iterator over the newest state.</summary>
    IRawIterator Iterate(WalkRange range);

    /// <summary>Whether a walk that has skipped nothing so far keeps counting.</summary>
    bool SampleWalk();

    /// <summary>Reports the tombstones and the gaps that a walk has passed while it counted.</summary>
    void OnWalked(WalkRange range, long skippedCount, int gapCount);
}

internal interface IRawIterator : IEngineIterator
{
    /// <summary>Replaces both bounds, none of which is or was open. The next move has to be a seek.</summary>
    void SetBounds(ReadOnlySpan<byte> start, ReadOnlySpan<byte> end);

    /// <summary>Returns the start for <see cref="SkippedSince"/>, which the same thread has to call.</summary>
    long StartCounting();

    /// <summary>Counts the tombstones that moves have skipped.</summary>
    long SkippedSince(long start);

    void StopCounting();
}

internal interface IRawBatch
{
    /// <summary>Ranges of data and aux that the batch deletes; null = none.</summary>
    List<DeletedRange>? Deleted { get; }

    /// <summary>Any thread may call this while the batch is written.</summary>
    BatchReader Read(ColumnFamily family);
}

/// <summary>One point read of the newest state, which keeps the value that it has found.</summary>
internal interface IRawGet
{
    CachedRead Read(ColumnFamily family, ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value);
}
