namespace Kv.Engine.RocksDb;

/// <summary>What <see cref="CompactionPlan"/> decides by. A fact that could not be measured asks for no work.</summary>
internal sealed record CompactionFacts
{
    public required long FreeBytes { get; init; }

    /// <summary>The least space that is worth a compaction.</summary>
    public required long ReclaimBytesMin { get; init; }

    public required LevelShape Shape { get; init; }

    public long DataBytes { get; init; }

    public bool ExceedsMemory { get; init; }

    /// <summary>Writes have stopped.</summary>
    public bool IsResting { get; init; }

    public long Level0Files { get; init; }

    /// <summary>Readers would gain from a flush, since the memtable would then stay nearly empty.</summary>
    public bool IsMemtableIdle { get; init; }

    /// <summary>How often reads have looked into level 0 since they began to outnumber the writes.</summary>
    public long Level0Looks { get; init; }

    /// <summary>The size of aux; null = it has no tombstones in level 0 to drop.</summary>
    public long? AuxBytes { get; init; }

    /// <summary>The tombstones that scans have skipped, and the size of the tables in the worst scan's range.</summary>
    public (long Count, long RangeBytes) Skips { get; init; }

    /// <summary>Of the blob files that may be collected.</summary>
    public (long Count, long Bytes, long GarbageBytes) Blobs { get; init; }
}
