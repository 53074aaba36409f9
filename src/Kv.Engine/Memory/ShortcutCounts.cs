namespace Kv.Engine.Memory;

/// <summary>What the row cache and the gaps of a <see cref="MemoryEngine"/> have done since it was opened.</summary>
/// <param name="CacheHits">Gets that the row cache served.</param>
/// <param name="GapsFromDeletes">Gaps that came from deleted ranges.</param>
/// <param name="GapsFromScans">Gaps that scans found.</param>
/// <param name="GapsUsed">Seeks past a gap.</param>
public readonly record struct ShortcutCounts(long CacheHits, long GapsFromDeletes, long GapsFromScans, long GapsUsed);
