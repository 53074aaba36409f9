// Decides which peers to create, to move and to remove: pure, so that tables test it. Regions with too few or too many
// peers, or with a peer where none should be, are repaired first. The even spread comes last: by count, and where that
// leaves nothing to do, by bytes. A move for the spread goes from the fullest store to the emptiest one that can take
// it, which has two fewer at least, so it always lowers the sum of the squares of the counts; one by bytes leaves that
// sum and lowers that of the bytes. So no sequence of decisions can come back to where it started.
using Kv.Base;
using Kv.Protocol.V1;

namespace Kv.Placement.Balance;

/// <summary>
/// One round of decisions, at most one to a region. The same view and the same calls give the same answers.
/// </summary>
public sealed partial class PeerBalance
{
    /// <summary>Stores that differ by fewer bytes count as even: sizes are estimates, and grow.</summary>
    private const long BytesApartMin = 512L << 20;

    /// <summary>Regions examined for the even spread in one round. The rest waits for the next round.</summary>
    private const int LooksMax = 400_000;

    /// <summary>Regions compared for one move; the best of them is good enough.</summary>
    private const int CandidatesMax = 256;

    /// <summary>More than the pairs of peers that one region can have, for <see cref="Crowding"/>.</summary>
    private const long PairsMax = 64;

    private readonly IClusterView _view;
    private readonly int _votersWanted;
    private readonly Dictionary<StoreId, StoreView> _stores = [];
    private readonly Dictionary<StoreId, Candidate> _places = [];
    private readonly List<Candidate> _byCount = [];
    private readonly Dictionary<StoreId, int> _leavingRoom = [];
    private readonly Dictionary<int, long> _leastCrowding = [];
    private readonly HashSet<RegionId> _moved = [];
    private readonly List<PeerMove> _decided = [];
    private readonly bool _hasLocations;
    private readonly bool _isAnyDown;
    private int _looks;
    private bool _waits;

    /// <param name="view">The cluster.</param>
    /// <param name="votersWanted">Voters of each region, if there are enough stores.</param>
    public PeerBalance(IClusterView view, int votersWanted)
    {
        _view = view;
        _votersWanted = votersWanted;
        foreach (StoreView store in view.Stores)
        {
            _stores.Add(store.Id, store);
            _isAnyDown |= store.Down;
            _hasLocations |= store.Location.Any(static place => place is not null);
            if (store.IsEligible)
            {
                StoreShare share = view.ShareOf(store.Id);
                var place = new Candidate(store) { Peers = share.Peers, Bytes = share.Bytes, Room = store.Room };
                _places.Add(store.Id, place);
                _byCount.Add(place);
            }
            else if (store.Up)
            {
                // A peer that has to leave a living store can wait; one on a dead store is missing.
                _leavingRoom.Add(store.Id, store.Room);
            }
        }
    }

    public IReadOnlyList<PeerMove> Decided => _decided;

    /// <summary>The stores have no room for more moves now: the even spread continues later.</summary>
    public bool Waits => _waits;

    /// <summary>Checks the region's peers. If a move is needed and possible, this decides it.</summary>
    public PeerFinding Check(RegionView region)
    {
        int voters = region.Peers.Count(static peer => peer.Voter);
        if (voters > _votersWanted)
        {
            PeerView surplus = Surplus(region);
            Why why = WhyUnfit(surplus) ?? new Why(Reason.TooManyVoters) { Count = voters, Of = _votersWanted };
            return Decide(new PeerMove(region.Id, default, surplus.Store, why), region);
        }

        if (FindUnfit(region) is (PeerView peer, Why unfit))
        {
            return Replace(region, peer, unfit);
        }

        if (voters < _votersWanted)
        {
            return Complete(region, new Why(Reason.TooFewVoters) { Count = voters, Of = _votersWanted });
        }

        return Spread(region);
    }

    /// <summary>At most so many moves for the even spread.</summary>
    public void Even(int movesMax)
    {
        int most = _decided.Count + Math.Min(movesMax, int.MaxValue - _decided.Count);
        _looks = 0;
        while (_decided.Count < most
            && (MoveIntoGroup() ?? (MoveForCount() || (_decided.Count + 1 < most && MoveForBytes()))))
        {
        }
    }

    /// <summary>A peer that should not be where it is: lost peers first, then those that only have to leave.</summary>
    private (PeerView Peer, Why Why)? FindUnfit(RegionView region)
    {
        (PeerView Peer, Why Why)? leaving = null;
        foreach (PeerView peer in region.Peers)
        {
            if (WhyUnfit(peer) is { } why)
            {
                if (IsLost(peer))
                {
                    return (peer, why);
                }

                leaving ??= (peer, why);
            }
        }

        return leaving;
    }

    private Why? WhyUnfit(PeerView peer) =>
        !_stores.TryGetValue(peer.Store, out StoreView? store) ? new Why(Reason.StoreDown) { Store = peer.Store }
        : peer.Stopped is { } reason ? new Why(Reason.PeerStopped) { Store = peer.Store, Name = reason }
        : store.WhyNoPeers;

    private bool IsLost(PeerView peer) =>
        peer.Stopped is not null || _stores.GetValueOrDefault(peer.Store) is not { Down: false };

    private PeerFinding Replace(RegionView region, PeerView peer, Why why)
    {
        (StoreId to, Why blocked) = FindPlace(region, peer.Store);
        bool hasPlace = blocked.Reason != Reason.NoStoreForPeer;
        if (peer.Voter && (IsLost(peer) || !hasPlace) && FindLearner(region, hasPlace) is { } learner)
        {
            // An administrator may have wanted a learner, but a voter is needed more.
            return Decide(
                new PeerMove(region.Id, learner, peer.Store, why) { Adds = PeerChangeKind.Promote }, region);
        }

        if (!hasPlace && peer.Stopped is not null)
        {
            // It holds nothing that counts, and after its removal its store can take a new one.
            return Decide(new PeerMove(region.Id, default, peer.Store, why), region);
        }

        if (!to.IsNone && _leavingRoom.TryGetValue(peer.Store, out int room) && room <= 0)
        {
            (to, blocked) = (default, new Why(Reason.MovesFull) { Store = peer.Store });
        }

        return to.IsNone
            ? new PeerFinding(why, Blocked: blocked)
            : Decide(
                new PeerMove(region.Id, to, peer.Store, why)
                {
                    Adds = peer.Voter ? PeerChangeKind.AddVoter : PeerChangeKind.AddLearner,
                },
                region);
    }

    private PeerFinding Complete(RegionView region, Why why)
    {
        (StoreId to, Why blocked) = FindPlace(region, default);
        if (FindLearner(region, hasPlace: blocked.Reason != Reason.NoStoreForPeer) is { } learner)
        {
            return Decide(new PeerMove(region.Id, learner, default, why) { Adds = PeerChangeKind.Promote }, region);
        }

        return to.IsNone
            ? new PeerFinding(why, Blocked: blocked)
            : Decide(new PeerMove(region.Id, to, default, why), region);
    }

    /// <summary>
    /// The store of a learner that can become a voter soon, since it has most of the data. A store where a new peer
    /// failed lately is tried again only if there is no place for another peer.
    /// </summary>
    private StoreId? FindLearner(RegionView region, bool hasPlace)
    {
        foreach (PeerView peer in region.Peers)
        {
            if (!peer.Voter && peer.UpToDate && _places.ContainsKey(peer.Store)
                && !(hasPlace && region.Avoided.Contains(peer.Store)))
            {
                return peer.Store;
            }
        }

        return null;
    }

    /// <summary>
    /// The voter whose loss costs least: one that has stopped, then on a store that is not up, then where none should
    /// be, then near another one, then on a store that takes no peers now, then in the store group with the fewest,
    /// then not the leader, then on the fullest store.
    /// </summary>
    private PeerView Surplus(RegionView region) => region.Peers
        .Where(static peer => peer.Voter)
        .OrderBy(static peer => peer.Stopped is null)
        .ThenBy(peer => _stores.GetValueOrDefault(peer.Store)?.Up ?? false)
        .ThenBy(peer => WhyUnfit(peer) is null)
        .ThenBy(peer => Crowding(region, peer.Store, null))
        .ThenBy(peer => _places.ContainsKey(peer.Store))
        .ThenBy(peer => Math.Min(Groups.VotersNear(region, peer.Store, default), _votersWanted))
        .ThenBy(peer => peer.Store == region.LeaderStore)
        .ThenByDescending(peer => _places.GetValueOrDefault(peer.Store)?.Peers ?? 0)
        .ThenBy(static peer => peer.Store)
        .First();

    /// <summary>
    /// The store that can take a peer of the region: farthest from its others, then with the fewest peers. If a farther
    /// one has no room now, the region waits for it. A store where a new peer failed lately is the last choice.
    /// </summary>
    private (StoreId Store, Why Blocked) FindPlace(RegionView region, StoreId without)
    {
        Candidate? best = null;
        (bool IsAvoided, long Crowding) least = (true, long.MaxValue);
        StoreId full = default;
        foreach (Candidate place in _byCount)
        {
            if (!place.Takes || !place.Fits(region))
            {
                continue;
            }

            (bool IsAvoided, long Crowding) score = ScoreOf(region, without, place.Store);
            if (score.CompareTo(least) < 0)
            {
                least = score;
                best = null;
                full = default;
            }

            if (score.CompareTo(least) > 0)
            {
                continue;
            }

            if (place.Room <= 0)
            {
                full = place.Store.Id;
            }
            else if (best is null || Candidate.ByCount(place, best) < 0)
            {
                best = place;
            }
        }

        return best is not null ? (best.Store.Id, default)
            : (default, full.IsNone ? WhyNoStore(region) : new Why(Reason.MovesFull) { Store = full });
    }

    /// <summary>Names a store that only lacks a label: another store without the label would not help.</summary>
    private Why WhyNoStore(RegionView region)
    {
        StoreView? unlabelled = _stores.Values.FirstOrDefault(store =>
            store.Lacks is not null && (store with { Lacks = null }).MayHold && !region.IsOn(store.Id));
        return new Why(Reason.NoStoreForPeer)
        {
            Count = region.Peers.Count,
            Store = unlabelled?.Id ?? default,
            Name = unlabelled?.Lacks,
        };
    }

    private static PeerMove CountMove(RegionView region, Candidate from, Candidate to) => new(
        region.Id,
        to.Store.Id,
        from.Store.Id,
        new Why(Reason.PeersUneven) { Store = from.Store.Id, Other = to.Store.Id, Count = from.Peers, Of = to.Peers });

    private bool MoveForCount()
    {
        _byCount.Sort(Candidate.ByCount);
        for (int i = _byCount.Count - 1; i > 0 && _byCount[i].Peers - _byCount[0].Peers >= 2; i--)
        {
            Candidate from = _byCount[i];
            _waits |= from.Room <= 0;
            for (int j = 0; j < i && from.Room > 0 && from.Peers - _byCount[j].Peers >= 2; j++)
            {
                Candidate to = _byCount[j];
                if (to.Takes && to.Room <= 0)
                {
                    // A peer that moved to a fuller store now would have to move again later.
                    _waits = true;
                    break;
                }

                if (to.Takes && FindRegion(from, to, (from.Bytes - to.Bytes) / 2, CandidatesMax) is { } region)
                {
                    Decide(CountMove(region, from, to), region);
                    return true;
                }
            }
        }

        return false;
    }

    /// <summary>
    /// Once the counts are even, moves a large region from the store with the most bytes to the one with the fewest. A
    /// small region goes back where the counts would differ otherwise.
    /// </summary>
    private bool MoveForBytes()
    {
        if (_byCount.Count < 2 || _waits)
        {
            return false;
        }

        Candidate from = _byCount[0];
        Candidate to = _byCount[0];
        long bytes = 0;
        foreach (Candidate place in _byCount)
        {
            bytes += place.Bytes;
            from = place.Bytes > from.Bytes ? place : from;
            to = place.Takes && (place.Bytes < to.Bytes || !to.Takes) ? place : to;
        }

        long apart = from.Bytes - to.Bytes;
        if (apart < Math.Max(BytesApartMin, bytes / _byCount.Count / 5) || !to.Takes)
        {
            return false;
        }

        if (from.Room <= 0 || to.Room <= 0)
        {
            _waits = true;
            return false;
        }

        bool isSwap = from.Peers <= to.Peers;
        RegionView? back = isSwap ? FindRegion(to, from, 0) : null;
        long backBytes = back?.Bytes ?? 0;
        RegionView? there = isSwap && back is null ? null : FindRegion(from, to, (apart / 2) + backBytes);
        long gain = (there?.Bytes ?? 0) - backBytes;
        if (there is null || gain <= 0 || gain >= apart)
        {
            return false;
        }

        var why = new Why(Reason.BytesUneven)
        {
            Store = from.Store.Id,
            Other = to.Store.Id,
            Count = from.Bytes,
            Of = to.Bytes,
        };
        Decide(new PeerMove(there.Id, to.Store.Id, from.Store.Id, why), there);
        if (back is not null)
        {
            Decide(new PeerMove(back.Id, from.Store.Id, to.Store.Id, why), back);
        }

        return true;
    }

    /// <summary>
    /// A region that can be moved without bringing its peers closer together: preferably one that gets nearer to a
    /// single store group, then one whose leader need not be moved first, then one of about this size.
    /// </summary>
    private RegionView? FindRegion(
        Candidate from,
        Candidate to,
        long bytesWanted,
        int candidatesMax = int.MaxValue,
        Func<RegionView, bool>? suits = null)
    {
        RegionView? best = null;
        (int Parted, bool IsLed, long Off) least = default;
        int candidates = 0;
        foreach (RegionView region in _view.HeldBy(from.Store.Id))
        {
            if (++_looks > LooksMax)
            {
                return null;
            }

            if (candidates == candidatesMax)
            {
                break;
            }

            if (!MayMove(region, to) || suits?.Invoke(region) == false)
            {
                continue;
            }

            candidates += best is null ? 0 : 1;
            StoreId leaves = from.Store.Id;

            // A move for bytes looks at all regions, and needs one of the right size.
            int parted = candidatesMax == int.MaxValue
                ? 0
                : Groups.VotersNear(region, leaves, leaves) - Groups.VotersNear(region, to.Store.Id, leaves);
            (int Parted, bool IsLed, long Off) score = (
                parted, region.LeaderStore == from.Store.Id, Math.Abs(region.Bytes - Math.Max(bytesWanted, 0)));
            if ((best is null || score.CompareTo(least) < 0) && StaysApart(region, from, to))
            {
                best = region;
                least = score;
            }
        }

        return best;
    }

    /// <summary>A region that has lost a peer is repaired first.</summary>
    private bool MayMove(RegionView region, Candidate to) => region.Movable && to.Fits(region)
        && !region.Avoided.Contains(to.Store.Id) && !_moved.Contains(region.Id)
        && !region.Peers.Any(peer => peer.Stopped is not null || (_isAnyDown && IsLost(peer)));

    /// <summary>Whether the moved peer would be at least as far from the voters as it is.</summary>
    private bool StaysApart(RegionView region, Candidate from, Candidate to) => !_hasLocations
        || Crowding(region, from.Store.Id, to.Store) <= Crowding(region, from.Store.Id, from.Store);

    private PeerFinding Decide(PeerMove move, RegionView region)
    {
        foreach (PeerMove step in move.Further.Prepend(move))
        {
            Count(step, region);
        }

        _moved.Add(region.Id);
        _decided.Add(move);
        return new PeerFinding(move.Why, move);
    }

    private void Count(PeerMove move, RegionView region)
    {
        if (_places.TryGetValue(move.To, out Candidate? to) && move.Adds != PeerChangeKind.Promote)
        {
            to.Take(1, region.Bytes);
        }

        if (_places.TryGetValue(move.From, out Candidate? from))
        {
            from.Take(-1, -region.Bytes);
        }
        else if (_leavingRoom.TryGetValue(move.From, out int room))
        {
            _leavingRoom[move.From] = room - 1;
        }
    }

    /// <summary>A store that can hold peers, with its share after all decisions so far.</summary>
    private sealed class Candidate(StoreView store)
    {
        private long _taken;

        public StoreView Store { get; } = store;

        /// <summary>Whether it takes peers. A store with a full disk only gives them away.</summary>
        public bool Takes => Store.MayHold;

        public int Peers { get; set; }

        public long Bytes { get; set; }

        public int Room { get; set; }

        /// <summary>Whether the disk has room for a peer of the region: its snapshot takes twice the space.</summary>
        public bool Fits(RegionView region) =>
            !region.IsOn(Store.Id) && region.Bytes <= (Store.FreeBytes - _taken) / 2;

        public static int ByCount(Candidate one, Candidate other) =>
            one.Peers != other.Peers ? one.Peers.CompareTo(other.Peers)
            : one.Bytes != other.Bytes ? one.Bytes.CompareTo(other.Bytes)
            : one.Store.Id.CompareTo(other.Store.Id);

        public void Take(int peers, long bytes)
        {
            Peers += peers;
            Bytes += bytes;
            _taken += 2 * Math.Max(bytes, 0);
            Room--;
        }
    }
}
