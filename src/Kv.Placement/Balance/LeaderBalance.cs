// Decides which leaders to move: pure, so that tables test it. Leaders on stores that should not lead come first, then
// leaders where none are preferred, then those on slow stores, and last the even spread by count: from stores above the
// mean to stores below it, and only where the counts differ by two or more, so that each transfer lowers the sum of the
// squares of the counts. No sequence of decisions can come back to where it started (no flapping).
using Kv.Base;

namespace Kv.Placement.Balance;

public static class LeaderBalance
{
    /// <summary>
    /// Regions examined in one round for direct transfers, and as many for chains over other stores. The rest waits for
    /// the next round.
    /// </summary>
    private const int LooksMax = 100_000;

    /// <summary>
    /// At most <paramref name="transfersMax"/> transfers, each with its reason. The same view gives the same answer.
    /// </summary>
    /// <param name="view">The cluster.</param>
    /// <param name="transfersMax">Most decisions.</param>
    /// <param name="byOthers">
    /// Whether stores without a common region are evened by chains of transfers over other stores. While peers are
    /// being moved it is better to wait for them.
    /// </param>
    public static IReadOnlyList<LeaderTransfer> Decide(IClusterView view, int transfersMax, bool byOthers = true)
    {
        var round = new Round(view, transfersMax);
        round.EmptyLeavingStores();
        round.MoveToPreferred();
        round.EmptySlowStores();
        round.Level();
        if (byOthers)
        {
            round.Even();
        }

        return round.Decided;
    }

    /// <summary>Leaders that a chain of transfers may use.</summary>
    private enum Ways
    {
        /// <summary>Those that go to a store that did not lead them lately.</summary>
        Open,

        /// <summary>Also those that are left alone for now: it is worth waiting for them.</summary>
        OpenSoon,

        /// <summary>Also those that return to a former store, when nothing else will help.</summary>
        Back,
    }

    private sealed class Round
    {
        private readonly IClusterView _view;
        private readonly int _transfersMax;
        private readonly Dictionary<StoreId, int> _leaders = [];
        private readonly Dictionary<StoreId, StoreView> _stores = [];
        private readonly HashSet<RegionId> _moved = [];
        private readonly HashSet<(StoreId Store, Ways Ways)> _closed = [];
        private readonly HashSet<IReadOnlyList<RegionView>> _drawn = new(ReferenceEqualityComparer.Instance);
        private int _looks;

        public Round(IClusterView view, int transfersMax)
        {
            _view = view;
            _transfersMax = transfersMax;
            foreach (StoreView store in view.Stores)
            {
                _stores.Add(store.Id, store);
                if (store.MayLead)
                {
                    // An open transfer counts as done: otherwise the next round would move a second leader for the
                    // same gap.
                    _leaders[store.Id] = view.ShareOf(store.Id).Leaders;
                }
            }
        }

        public List<LeaderTransfer> Decided { get; } = [];

        private bool Full => Decided.Count >= _transfersMax;

        public void EmptyLeavingStores()
        {
            foreach (StoreView store in _view.Stores)
            {
                if (store.WhyNoLeaders is { } why)
                {
                    Empty(store, _ => why);
                }
            }
        }

        public void MoveToPreferred()
        {
            foreach (StoreView store in _view.Stores)
            {
                if (!store.LeadersPreferred && store.MayLead)
                {
                    Empty(store, to => to is { LeadersPreferred: true, CatchesUp: false }
                        ? new Why(Reason.LeaderPreferred) { Store = to.Id }
                        : null);
                }
            }
        }

        public void EmptySlowStores()
        {
            foreach (StoreView store in _view.Stores.Where(static one => one is { MayLead: true, Slowness: not null }))
            {
                Empty(store, to => to.Slowness is null && to.Welcomes(store) ? store.Slowness : null);
            }
        }

        /// <summary>
        /// From the stores above the mean to those below it. Only the regions on the side with fewer stores are
        /// examined: the cost of filling a new store depends on what it holds.
        /// </summary>
        public void Level()
        {
            long mean = _leaders.Count == 0 ? 0 : _leaders.Values.Sum(static count => (long)count) / _leaders.Count;
            List<StoreId> stores = ByCountDescending();
            StoreId[] above = [.. stores.Where(store => _leaders[store] > mean)];
            StoreId[] below = [.. stores.Where(store => _leaders[store] < mean)];
            foreach (StoreId store in above.Length <= below.Length ? above : below)
            {
                bool gives = _leaders[store] > mean;
                foreach (RegionView region in gives ? LedBy(store) : HeldBy(store))
                {
                    if (Full || _leaders[store] == mean || ++_looks > LooksMax)
                    {
                        break;
                    }

                    if (MayLevel(region))
                    {
                        LevelOne(region, mean);
                    }
                }
            }
        }

        private void LevelOne(RegionView region, long mean)
        {
            StoreId from = region.LeaderStore;
            if (_leaders.TryGetValue(from, out int count) && count > mean && BestLeader(region) is { } to
                && _leaders[to.Store] + 1 < count && _leaders[to.Store] < mean && !region.LedBefore.Contains(to.Store)
                && _stores[to.Store].Welcomes(_stores[from]))
            {
                Move(region, to, Uneven(from, to.Store));
            }
        }

        public void Even()
        {
            _looks = 0;
            bool moved = true;
            while (!Full && moved && _leaders.Count > 0 && _leaders.Values.Max() - _leaders.Values.Min() > 1)
            {
                moved = false;
                int most = 0;
                foreach (StoreId from in ByCountDescending())
                {
                    if (moved && _leaders[from] < most)
                    {
                        break;
                    }

                    List<(RegionView Region, PeerView Target)>? path = PathToLower(from, Ways.Open)
                        ?? (PathToLower(from, Ways.OpenSoon) is null ? PathToLower(from, Ways.Back) : null);
                    if (path is not null && Decided.Count + path.Count <= _transfersMax)
                    {
                        most = _leaders[from];
                        MoveAlong(path);
                        moved = true;
                    }
                }
            }
        }

        /// <summary>Moves the store's leaders to stores for which there is a reason.</summary>
        private void Empty(StoreView store, Func<StoreView, Why?> whyTo)
        {
            foreach (RegionView region in Full ? [] : _view.LedBy(store.Id))
            {
                if (Full)
                {
                    return;
                }

                if (region.Movable && !_moved.Contains(region.Id) && BestLeader(region) is { } target
                    && whyTo(_stores[target.Store]) is { } why)
                {
                    Move(region, target, why);
                }
            }
        }

        private void MoveAlong(List<(RegionView Region, PeerView Target)> path)
        {
            StoreId first = path[0].Region.LeaderStore;
            StoreId last = path[^1].Target.Store;
            Why why = Uneven(first, last);
            foreach ((RegionView region, PeerView target) in path)
            {
                Move(region, target, why);
            }
        }

        private Why Uneven(StoreId from, StoreId to) => new(Reason.LeadersUneven)
        {
            Store = from,
            Other = to,
            Count = _leaders[from],
            Of = _leaders[to],
        };

        private List<StoreId> ByCountDescending()
        {
            var stores = new List<StoreId>(_leaders.Keys);
            stores.Sort((a, b) => _leaders[a] != _leaders[b] ? _leaders[b].CompareTo(_leaders[a]) : a.CompareTo(b));
            return stores;
        }

        /// <summary>
        /// The shortest chain of transfers from a store to one that leads at least two fewer. It has one step if a
        /// region led here has a peer there; else the stores in between pass leaders on.
        /// </summary>
        private List<(RegionView, PeerView)>? PathToLower(StoreId from, Ways ways)
        {
            int lowerThan = _leaders[from] - 1;
            if (!_leaders.Any(store => store.Value < lowerThan && CanGetOne(store.Key, ways)))
            {
                return null;
            }

            var cameBy = new Dictionary<StoreId, (RegionView Region, PeerView Target)>();
            List<StoreId> frontier = [from];
            while (frontier.Count > 0)
            {
                var next = new List<StoreId>();
                StoreId? best = null;
                foreach ((RegionView region, PeerView target) in StepsFrom(frontier, ways))
                {
                    if (target.Store == from || !cameBy.TryAdd(target.Store, (region, target)))
                    {
                        continue;
                    }

                    next.Add(target.Store);
                    if (_leaders[target.Store] < lowerThan
                        && (best is not StoreId known || _leaders[target.Store] < _leaders[known]))
                    {
                        best = target.Store;
                        if (frontier[0] != from)
                        {
                            // Two steps may reach every store: the first one found is good enough.
                            break;
                        }
                    }
                }

                if (best is StoreId end)
                {
                    return Unwind(cameBy, from, end);
                }

                frontier = next;
            }

            return null;
        }

        /// <summary>Whether a chain to the store can exist at all: it needs a last step.</summary>
        private bool CanGetOne(StoreId store, Ways ways)
        {
            if (_closed.Contains((store, ways)))
            {
                return false;
            }

            foreach (RegionView region in HeldBy(store))
            {
                if (++_looks > LooksMax)
                {
                    return false;
                }

                bool isLed = _leaders.ContainsKey(region.LeaderStore);
                for (int i = 0; i < region.Peers.Count && isLed && MayLevel(region, ways); i++)
                {
                    if (region.Peers[i].Store == store && MayGo(region, region.Peers[i], ways))
                    {
                        return true;
                    }
                }
            }

            _closed.Add((store, ways));
            return false;
        }

        private IEnumerable<(RegionView Region, PeerView Target)> StepsFrom(List<StoreId> stores, Ways ways)
        {
            foreach (RegionView region in stores.SelectMany(LedBy))
            {
                if (++_looks > LooksMax)
                {
                    yield break;
                }

                for (int i = 0; i < region.Peers.Count && MayLevel(region, ways); i++)
                {
                    if (MayGo(region, region.Peers[i], ways))
                    {
                        yield return (region, region.Peers[i]);
                    }
                }
            }
        }

        private IReadOnlyList<RegionView> LedBy(StoreId store) => Draw(_view.LedBy, store);

        private IReadOnlyList<RegionView> HeldBy(StoreId store) => Draw(_view.HeldBy, store);

        /// <summary>
        /// In a large cluster it takes longer to make the views of a store's regions than to examine some.
        /// </summary>
        private IReadOnlyList<RegionView> Draw(Func<StoreId, IReadOnlyList<RegionView>> draw, StoreId store)
        {
            if (_looks > LooksMax)
            {
                return [];
            }

            IReadOnlyList<RegionView> drawn = draw(store);
            _looks += _drawn.Add(drawn) ? drawn.Count : 0;
            return drawn;
        }

        private bool MayLevel(RegionView region, Ways ways) =>
            MayLevel(region) || (ways == Ways.OpenSoon && region.Resting);

        private bool MayGo(RegionView region, PeerView peer, Ways ways) => CanLead(region, peer)
            && _stores[peer.Store].Welcomes(_stores[region.LeaderStore])
            && (ways == Ways.Back || !region.LedBefore.Contains(peer.Store));

        private static List<(RegionView, PeerView)> Unwind(
            Dictionary<StoreId, (RegionView Region, PeerView Target)> cameBy, StoreId from, StoreId end)
        {
            var path = new List<(RegionView, PeerView)>();
            for (StoreId at = end; at != from; at = cameBy[at].Region.LeaderStore)
            {
                path.Add(cameBy[at]);
            }

            path.Reverse();
            return path;
        }

        /// <summary>The best next leader: on the fittest store, then on the one with the fewest leaders.</summary>
        private PeerView? BestLeader(RegionView region)
        {
            PeerView? best = null;
            for (int i = 0; i < region.Peers.Count; i++)
            {
                PeerView peer = region.Peers[i];
                if (CanLead(region, peer) && (best is not { } other || IsBetter(peer.Store, other.Store)))
                {
                    best = peer;
                }
            }

            return best;
        }

        private bool IsBetter(StoreId one, StoreId other) =>
            (_stores[one].LeaderRank, _leaders[one]).CompareTo((_stores[other].LeaderRank, _leaders[other])) < 0;

        /// <summary>
        /// The system region is left out: placement runs on the store that leads it, and would have to start again
        /// elsewhere.
        /// </summary>
        private bool MayLevel(RegionView region) =>
            region.Movable && region.Id != RegionId.System && !_moved.Contains(region.Id);

        private bool CanLead(RegionView region, PeerView peer) =>
            peer.Id != region.Leader && peer.Voter && peer.UpToDate && _leaders.ContainsKey(peer.Store);

        private void Move(RegionView region, PeerView target, Why why)
        {
            StoreId from = region.LeaderStore;
            if (_leaders.TryGetValue(from, out int count))
            {
                _leaders[from] = count - 1;
            }

            _leaders[target.Store]++;
            _moved.Add(region.Id);
            Decided.Add(new LeaderTransfer(region.Id, region.Epoch, from, target.Store, target.Id, why));
        }
    }
}
