namespace Kv.Engine;

/// <summary>The kinds of work that an engine can fall behind with. Sent to other stores: never renumbered.</summary>
public enum BacklogCause : byte
{
    None = 0,

    /// <summary>Full memtables wait for their flush.</summary>
    Memtables = 1,

    /// <summary>Files of level 0 wait for a compaction.</summary>
    Level0 = 2,

    /// <summary>The lower levels exceed their target sizes.</summary>
    CompactionDebt = 3,
}

/// <summary>How close an engine is to stopping writes, and why.</summary>
/// <param name="Pressure">0 = the engine keeps up; <see cref="PressureMax"/> = it is about to stop writes.</param>
/// <param name="Cause">The work with which it is furthest behind.</param>
public sealed record EngineBacklog(int Pressure, BacklogCause Cause)
{
    public const int PressureMax = 1_000;

    public static EngineBacklog None { get; } = new(0, BacklogCause.None);

    /// <summary>The pressure rises evenly while the amount goes from <paramref name="start"/> to the limit.</summary>
    public static EngineBacklog Of(BacklogCause cause, long amount, long start, long limit)
    {
        double share = (double)(amount - start) / Math.Max(1, limit - start);
        int pressure = (int)(PressureMax * Math.Clamp(share, 0, 1));
        return pressure == 0 ? None : new EngineBacklog(pressure, cause);
    }

    public EngineBacklog Worse(EngineBacklog other) => other.Pressure > Pressure ? other : this;
}
