using Kv.Engine.Shortcuts;

namespace Kv.Engine.Memory;

/// <summary>The row cache and the gaps of a <see cref="MemoryEngine"/>, which only simulations give it.</summary>
internal interface IMemoryShortcuts : IRawEngine
{
    EngineShortcuts Shared { get; }

    /// <summary>Whether an iterator's move claims to have skipped many tombstones.</summary>
    bool DrawGap();

    /// <summary>Calls <paramref name="write"/>, and keeps the cache and the gaps in step with it.</summary>
    void Write(List<MemoryWrite> writes, Action write);
}
