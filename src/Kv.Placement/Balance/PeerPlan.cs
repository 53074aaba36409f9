// Owns the moves of peers that one round has decided, and what they leave of each store. Repairs and balancing decide
// on the same plan, since they share the stores' space and their limits on moves. Invariants: a region has at most one
// move, and no move makes its target low on space.
using Kv.Base;
using Kv.Protocol.V1;

namespace Kv.Placement.Balance;

/// <summary>One round of decisions about peers. The same view and the same calls give the same plan.</summary>
public sealed class PeerPlan
{
    private readonly Dictionary<StoreId, PlannedStore> _stores = [];
    private readonly HashSet<RegionId> _moved = [];
    private readonly List<PeerMove> _decided = [];
    private readonly bool _isAnyAway;

    public PeerPlan(IClusterView view)
    {
        View = view;
        Locations = new Locations(view.Stores);
        foreach (StoreView store in view.Stores)
        {
            var planned = new PlannedStore(store, view.ShareOf(store.Id));
            _stores.Add(store.Id, planned);
            _isAnyAway |= store.Down || !store.Up;
            if (store.IsEligible)
            {
                Eligible.Add(planned);
            }
        }
    }

    public StoreGroups Groups { get; init; } = StoreGroups.None;

    public IReadOnlyList<PeerMove> Decided => _decided;

    /// <summary>A repair has a store to go to, and waits only for other moves to end.</summary>
    internal bool HasWaitingRepair { get; set; }

    internal IClusterView View { get; }

    internal Locations Locations { get; }

    /// <summary>The stores among which peers are balanced, in no order.</summary>
    internal List<PlannedStore> Eligible { get; } = [];

    internal PlannedStore? Find(StoreId store) => _stores.GetValueOrDefault(store);

    internal PlannedStore? FindEligible(StoreId store) => Find(store) is { View.IsEligible: true } found ? found : null;

    internal bool IsLost(PeerView peer) => peer.Stopped is not null || Find(peer.Store) is not { View.Down: false };

    /// <summary>
    /// Whether balancing may move a peer of the region. One with a peer on a store that is not up has no voter to
    /// spare, and may need a repair soon.
    /// </summary>
    internal bool MayBalance(RegionView region) => region.Movable && !_moved.Contains(region.Id)
        && !region.Peers.Any(peer => peer.Stopped is not null
            || (_isAnyAway && Find(peer.Store) is not { View: { Up: true, Down: false } }));

    internal void Add(PeerMove move, RegionView region)
    {
        Invariant.Require(_moved.Add(region.Id));
        _decided.Add(move);
        foreach (PeerMove step in move.Further.Prepend(move))
        {
            if (step.Adds != PeerChangeKind.Promote && Find(step.To) is { } to)
            {
                Invariant.Require(to.Takes && to.Fits(region));
                to.Receive(region.Bytes);
            }

            Find(step.From)?.Give(region.Bytes);
        }
    }
}
