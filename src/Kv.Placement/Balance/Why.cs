using Kv.Base;

namespace Kv.Placement.Balance;

/// <summary>Why placement does something, or does not. Each has a text and, where one helps, a next step.</summary>
public enum Reason
{
    // What is done about a region's peers.
    PeersInPlace = 0,
    StoreDraining,
    StoreDown,
    PeerStopped,
    StoreReplaced,
    StoreLost,
    LabelMissing,
    TooFewVoters,
    TooManyVoters,
    QuorumFull,
    PlaceShared,
    SpaceUneven,
    PeersUneven,
    BytesUneven,
    MoveGivenUp,
    Scattered,

    // What is done about its leader.
    StoreStopping,
    StoreStalled,
    StoreFull,
    LeadersEvicted,
    StoreSlow,
    DiskSlow,
    StoreFar,
    StoreBadNetwork,
    LeaderPreferred,
    LeadersUneven,
    LoadUneven,
    LoadStuck,
    LeaderInTheWay,
    NoOtherLeader,

    // What is done about its range.
    TooLarge,
    TooManyKeys,
    TooBusy,
    TooHot,
    TooSmall,

    // What a person asked for.
    Asked,
    AskedMerge,
    Resumed,

    // Why nothing is done with it now.
    NoStoreForPeer,
    NoPlaceApart,
    NoEmptierStore,
    MovesFull,
    NotSplitNow,
    TakesMostRequests,
    NotMergedNow,
    LearnerBehind,
    NoLeader,
    MajorityLost,
    StoreSilent,
    BeingChanged,
    Resting,

    // How a store does.
    StoreWell,
    StoreUnheard,
    StoreCutFromPlacement,
    LinkCut,
    StoreCrowded,
    DrainDone,
    DrainGoes,
    DrainBlocked,
    RepairGoes,
    RepairBlocked,
    StoreNotReady,
    WritesSlowed,
    ScansSkipRows,

    // How a scheduler does.
    SchedulerPaused,
    SchedulerOff,
    PictureIncomplete,
    RegionsBlocked,
    SchedulerRests,
    SchedulerWorks,
}

/// <summary>A reason with what its text names; what it does not name is left out.</summary>
public readonly record struct Why(Reason Reason)
{
    public StoreId Store { get; init; }

    public StoreId Other { get; init; }

    public RegionId Region { get; init; }

    public long Count { get; init; }

    /// <summary>What <see cref="Count"/> is compared with.</summary>
    public long Of { get; init; }

    /// <summary>A label, a place, a setting, a scheduler, or what somebody else said.</summary>
    public string? Name { get; init; }

    /// <summary>One line for people.</summary>
    public override string ToString() => ReasonText.Describe(this);
}
