using Kv.Base;
using Kv.Protocol;

namespace Kv.Placement.Balance;

/// <param name="Id">The region.</param>
/// <param name="Epoch">Its newest known epoch; a step computed from this view names it.</param>
/// <param name="Leader">The peer that leads it.</param>
/// <param name="MovingTo">The store that an open transfer moves its leader to; none = no open transfer.</param>
/// <param name="Resting">It has an open operator, or one failed lately: it is left alone for now.</param>
/// <param name="Peers">All peers.</param>
public sealed record RegionView(
    RegionId Id,
    Epoch Epoch,
    PeerId Leader,
    StoreId MovingTo,
    bool Resting,
    IReadOnlyList<PeerView> Peers)
{
    public long Bytes { get; init; }

    /// <summary>Per second.</summary>
    public long Requests { get; init; }

    /// <summary>
    /// Stores that its leader was moved away from lately. It does not return for evenness while others can go there.
    /// </summary>
    public IReadOnlyList<StoreId> LedBefore { get; init; } = [];

    /// <summary>Its leader was moved for load, and the effect has yet to show.</summary>
    public bool LoadSettles { get; init; }

    /// <summary>Stores on which a new peer of it failed lately.</summary>
    public IReadOnlyList<StoreId> Avoided { get; init; } = [];

    /// <summary>A peer of it was moved for load lately, so its peers stay for now.</summary>
    public bool PeersSettle { get; init; }

    /// <summary>
    /// Stores that will have a peer of it once its open operator is done; null = those that have one now.
    /// </summary>
    public IReadOnlyList<StoreId>? Planned { get; init; }

    public StoreId LeaderStore
    {
        get
        {
            for (int i = 0; i < Peers.Count; i++)
            {
                if (Peers[i].Id == Leader)
                {
                    return Peers[i].Store;
                }
            }

            return default;
        }
    }

    /// <summary>Whether its leader or a peer may be moved now.</summary>
    public bool Movable => MovingTo.IsNone && !Resting;

    public bool IsOn(StoreId store)
    {
        for (int i = 0; i < Peers.Count; i++)
        {
            if (Peers[i].Store == store)
            {
                return true;
            }
        }

        return false;
    }
}

/// <param name="Id">The peer.</param>
/// <param name="Store">The store that holds it.</param>
/// <param name="Voter">A full voter, not a learner and not on its way in or out.</param>
/// <param name="UpToDate">
/// Its own store has reported it, it is close behind the leader, and it reaches a quorum of the voters.
/// </param>
public readonly record struct PeerView(PeerId Id, StoreId Store, bool Voter, bool UpToDate)
{
    /// <summary>Why it has stopped though its store is up; null = it has not.</summary>
    public string? Stopped { get; init; }
}
