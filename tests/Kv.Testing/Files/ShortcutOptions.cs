using Kv.Engine.Memory;

namespace Kv.Testing.Files;

/// <summary>Gives a <see cref="MemoryEngine"/> the row cache and the gaps, so that simulations run them.</summary>
/// <param name="RowCacheBytes">Each 72 bytes give the cache one slot and 64 bytes for rows.</param>
/// <param name="GapEvery">
/// On average, one in so many moves of an iterator claims to have skipped many tombstones, and one in so many deleted
/// keys counts as a deleted range. With 0, only range deletes start gaps.
/// </param>
public sealed record ShortcutOptions(int RowCacheBytes, int GapEvery)
{
    public MemoryEngine OpenEngine(MemoryEngineDisk disk) =>
        MemoryEngine.Open(disk, engine => new MemoryShortcuts(engine, this));
}
