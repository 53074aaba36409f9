// Owns the seam between a memory engine and its disk. This disk keeps no rows and never fails, which is all that
// --engine memory needs. The simulator's disk overrides it with RocksDB's durability, and with faults.
using Kv.Engine.Files;

namespace Kv.Engine.Memory;

/// <summary>The disk under a <see cref="MemoryEngine"/>, which calls it before a change becomes visible.</summary>
/// <param name="files">Where table files are written and read.</param>
public class MemoryEngineDisk(IFileSystem files)
{
    /// <summary>
    /// One in so many reads by <see cref="IEngine.TryReadCached{TState}"/> is said to need the disk; 0 = none.
    /// </summary>
    public int UncachedEvery { get; init; }

    /// <summary>What the engine reports as its backlog.</summary>
    public EngineBacklog Backlog { get; set; } = EngineBacklog.None;

    /// <summary>What the engine reports as the size of its next compaction.</summary>
    public long Level0CompactionBytes { get; set; }

    /// <summary>Whether the write-ahead log is skipped.</summary>
    public virtual bool SkipsWal { get; set; }

    internal ulong FlushedPosition { get; set; }

    internal IFileSystem Files => files;

    internal virtual IMemoryDamage? Damaged => null;

    /// <summary>Returns the rows that the engine starts with.</summary>
    internal virtual MemoryState Attach(MemoryEngine engine) => MemoryState.Empty;

    internal virtual void Detach(MemoryEngine engine) => engine.Kill("it was disposed");

    internal virtual ulong? TrySkipWal() => null;

    internal virtual void Write(MemoryEngine engine, MemoryState state, bool sync)
    {
    }

    /// <summary>Everything written becomes durable.</summary>
    internal virtual void SyncWal(MemoryEngine engine)
    {
    }

    /// <summary>Everything written becomes durable, and a skipped log stays skipped.</summary>
    internal virtual void SyncAndKeepSkipping(MemoryEngine engine)
    {
    }

    /// <summary>Only the last batch becomes durable.</summary>
    internal virtual void SyncLast(Func<MemoryState, MemoryState> replay)
    {
    }

    internal virtual void Flush(MemoryEngine engine)
    {
    }

    internal virtual void Ingest(MemoryEngine engine, MemoryState state, Func<MemoryState, MemoryState> replay)
    {
    }

    /// <summary>The table goes, and everything written becomes durable.</summary>
    internal virtual void Drop(MemoryEngine engine, MemoryState state, TableDamage table)
    {
    }
}
