namespace Kv.Recovery.Standby;

/// <summary>What an init has found, and is going to change.</summary>
/// <param name="Primary">The primary's cluster id.</param>
/// <param name="Before">Null = the cluster is no standby yet.</param>
internal sealed record InitPlan(ulong Primary, StandbyState? Before)
{
    /// <summary>The cluster's revisions are raised to this; null = it follows the primary already.</summary>
    public ulong? Revision { get; init; }

    /// <summary>Null = the cluster has no keys to replace.</summary>
    public InitRaise? Raise { get; init; }

    /// <summary>The cluster was promoted or restored after the primary.</summary>
    public bool IsNewer { get; init; }

    /// <summary>The cluster has keys and is no standby, and the primary was promoted or restored after it.</summary>
    public bool IsOlder { get; init; }

    /// <summary>Whether the state is going to be replaced that the cluster had as an ordinary cluster.</summary>
    public bool ReplacesOwnState => Revision is not null && Before is null or { IsUntouched: true };
}
