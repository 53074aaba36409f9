namespace Kv.Placement.Operators;

/// <summary>What goes first when two operators need the same region, or the last room on a store.</summary>
internal enum Priority
{
    /// <summary>Even spread of peers, leaders and load; splits and merges that placement decides itself.</summary>
    Low = 0,

    /// <summary>Peers that have to leave a store: a drain, a rule, one too many.</summary>
    Normal,

    /// <summary>What an administrator asked for.</summary>
    High,

    /// <summary>A lost or missing peer, or a region that rejects writes.</summary>
    Urgent,
}
