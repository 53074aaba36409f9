namespace Kv.Engine;

/// <summary>What a walk may read, and what it leaves in the block cache.</summary>
internal enum WalkKind : byte
{
    /// <summary>Everything, and what is read is cached.</summary>
    Short = 0,

    /// <summary>Everything, and the cache stays as it is.</summary>
    Long = 1,

    /// <summary>No table file.</summary>
    MemoryTables = 2,

    /// <summary>No blob file: the values that lie there are empty.</summary>
    Keys = 3,
}
