namespace Kv.Simulation.Health;

internal enum TrueFault
{
    StoreDown,
    LinkCut,
    NoQuorum,

    /// <summary>A region has no quorum without the links that have only just come back.</summary>
    QuorumReconnects,

    /// <summary>One region has had no leader for longer than a transfer or a split takes.</summary>
    NoLeader,

    /// <summary>A region has too few voters, or one of them is down.</summary>
    VoterMissing,

    /// <summary>
    /// A voter's store has lacked its region for longer than a split takes, although it runs and is linked.
    /// </summary>
    VoterEmpty,

    /// <summary>Two voters of a region share a rack.</summary>
    RackShared,
}
