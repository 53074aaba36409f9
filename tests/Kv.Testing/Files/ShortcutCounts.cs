using Kv.Engine.Memory;

namespace Kv.Testing.Files;

/// <summary>What the row cache and the gaps of a <see cref="MemoryEngine"/> have done since it was opened.</summary>
/// <param name="CacheHits">Gets that the row cache served.</param>
/// <param name="GapsFromDeletes">Gaps that came from deleted ranges.</param>
/// <param name="GapsFromScans">Gaps that scans found.</param>
/// <param name="GapsUsed">Seeks past a gap.</param>
public readonly record struct ShortcutCounts(long CacheHits, long GapsFromDeletes, long GapsFromScans, long GapsUsed)
{
    /// <summary>Also works after the engine has ended. All counts are 0 without an engine or shortcuts.</summary>
    public static ShortcutCounts Of(MemoryEngine? engine) =>
        engine?.Shortcuts is MemoryShortcuts shortcuts ? shortcuts.Counts : default;
}
