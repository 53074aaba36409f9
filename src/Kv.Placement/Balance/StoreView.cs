using Kv.Base;
using Kv.Protocol;

namespace Kv.Placement.Balance;

/// <param name="Id">The store.</param>
/// <param name="Up">It has reported within its lease.</param>
/// <param name="Stopping">It is stopping and gives its leaders away.</param>
public sealed record StoreView(StoreId Id, bool Up, bool Stopping)
{
    /// <summary>It is being drained of all its peers.</summary>
    public bool Draining { get; init; }

    /// <summary>It has been silent for so long that its peers are re-created on other stores.</summary>
    public bool Down { get; init; }

    /// <summary>Its disk hangs; then it is <see cref="Stopping"/> as well.</summary>
    public bool Stalled { get; init; }

    /// <summary>It is down because a new store has its address: its data count as lost.</summary>
    public bool Replaced { get; init; }

    /// <summary>It is down because unsafe recovery went on without it.</summary>
    public bool Lost { get; init; }

    public StoreHealth Health { get; init; }

    /// <summary>Room on its disk.</summary>
    public long FreeBytes { get; init; } = long.MaxValue;

    public StoreSpace Space { get; init; } = StoreSpace.Unlimited;

    /// <summary>
    /// Why it is much slower as a leader than others; null = it is not. Unless its disk is very slow, this yields to
    /// placement rules, and keeps no peer away.
    /// </summary>
    public Why? Slowness => Health.Slowness is { } slow
        ? new Why(Health.HasSlowDisk ? Reason.DiskSlow : Reason.StoreFar)
        {
            Store = Id,
            Count = slow.DelayMs,
            Of = slow.UsualMs,
        }
        : null;

    /// <summary>Some of its followers lag, as after a restart.</summary>
    public bool CatchesUp { get; init; }

    /// <summary>An administrator has taken its leaders away.</summary>
    public bool LeadersEvicted { get; init; }

    /// <summary>A label that peers need and it lacks, as name=value; null = it has all of them.</summary>
    public string? Lacks { get; init; }

    /// <summary>It has all labels that leaders prefer.</summary>
    public bool LeadersPreferred { get; init; } = true;

    /// <summary>Its places, the widest first; null = it has no such label.</summary>
    public IReadOnlyList<string?> Location { get; init; } = [];

    /// <summary>How many more peers may be moved to it now, and how many from it.</summary>
    public int Room { get; init; } = int.MaxValue;

    /// <summary>Whether leaders may be moved here.</summary>
    public bool MayLead => Up && WhyNoLeaders is null;

    /// <summary>
    /// Whether a leader may come here only for evenness: not to a slow store or one with little room, nor away from
    /// where leaders are preferred, unless its present store is no better. Nor to one that catches up, unless its
    /// present store is slow: that may be why.
    /// </summary>
    public bool Welcomes(StoreView from) =>
        (!Health.IsLowOnSpace || from.Health.IsLowOnSpace) && (LeadersPreferred || !from.LeadersPreferred)
        && ((Health.Slowness is null && !CatchesUp) || from.Health.Slowness is not null);

    /// <summary>How fit it is as the next leader of a region; the least is best.</summary>
    public (bool MayNotLead, bool CatchesUp, bool IsLowOnSpace, bool IsNotPreferred, bool IsSlow) LeaderRank =>
        (!MayLead, CatchesUp, Health.IsLowOnSpace, !LeadersPreferred, Health.Slowness is not null);

    /// <summary>Whether peers could be moved here if it had space.</summary>
    public bool IsEligible =>
        Up && !Stopping && !Draining && !Health.HasVerySlowDisk && !Health.HasBadNetwork && Lacks is null;

    /// <summary>Whether peers may be moved here.</summary>
    public bool MayHold => IsEligible && !Health.IsLowOnSpace;

    /// <summary>Whether peers could be moved here if it had the labels that they need.</summary>
    public bool LacksOnlyALabel => Lacks is not null && (this with { Lacks = null }).MayHold;

    /// <summary>Why its leaders have to leave; null = they may stay.</summary>
    public Why? WhyNoLeaders =>
        Draining ? new Why(Reason.StoreDraining) { Store = Id }
        : Stalled ? new Why(Reason.StoreStalled) { Store = Id }
        : Stopping ? new Why(Reason.StoreStopping) { Store = Id }
        : Health.IsFull ? new Why(Reason.StoreFull) { Store = Id, Count = FreeBytes }
        : LeadersEvicted ? new Why(Reason.LeadersEvicted) { Store = Id }
        : Health.HasVerySlowDisk ? new Why(Reason.StoreSlow) { Store = Id }
        : Health.HasBadNetwork ? new Why(Reason.StoreBadNetwork) { Store = Id }
        : null;

    /// <summary>Why its peers have to leave; null = they may stay.</summary>
    public Why? WhyNoPeers =>
        Lost ? new Why(Reason.StoreLost) { Store = Id }
        : Replaced ? new Why(Reason.StoreReplaced) { Store = Id }
        : Down ? new Why(Reason.StoreDown) { Store = Id }
        : Draining ? new Why(Reason.StoreDraining) { Store = Id }
        : Lacks is { } label ? new Why(Reason.LabelMissing) { Store = Id, Name = label }
        : null;

    /// <summary>
    /// How many places the stores share, counted from the widest; 0 = none. A store without a label is a place of its
    /// own, unless the other store lacks the label, too.
    /// </summary>
    public int Nearness(StoreView other)
    {
        int shared = 0;
        for (int i = 0; i < Location.Count; i++)
        {
            if (Location[i] is null && other.Location[i] is null)
            {
                continue;
            }

            if (Location[i] != other.Location[i])
            {
                break;
            }

            shared = i + 1;
        }

        return shared;
    }
}
