using Kv.Base;

namespace Kv.Placement.Balance;

/// <summary>
/// How close the voters of a region are to each other, by the labels of their stores. No vote is lost with a learner.
/// </summary>
internal sealed class Locations(IReadOnlyList<StoreView> stores)
{
    /// <summary>More than the pairs of peers that one region can have.</summary>
    private const long PairsMax = 64;

    private readonly Dictionary<StoreId, StoreView> _stores = stores.ToDictionary(static store => store.Id);
    private readonly Dictionary<int, long> _least = [];
    private readonly bool _hasLabels = stores.Any(static store => store.Location.Any(static one => one is not null));

    /// <summary>
    /// Of the region's voters, without one of them and with another peer. Pairs that share the widest place weigh
    /// most; 0 = no two share a place.
    /// </summary>
    public long Closeness(RegionView region, StoreId without, StoreView? with)
    {
        if (!_hasLabels)
        {
            return 0;
        }

        long sum = 0;
        for (int i = 0; i < region.Peers.Count; i++)
        {
            if (VoterStore(region.Peers[i], without) is not { } one)
            {
                continue;
            }

            sum += with is null ? 0 : Weight(one, with);
            for (int j = i + 1; j < region.Peers.Count; j++)
            {
                sum += VoterStore(region.Peers[j], without) is { } other ? Weight(one, other) : 0;
            }
        }

        return sum;
    }

    /// <summary>Whether the moved peer would be at least as far from the voters as it is.</summary>
    public bool StaysApart(RegionView region, StoreView from, StoreView to) =>
        Closeness(region, from.Id, to) <= Closeness(region, from.Id, from);

    /// <summary>
    /// The least closeness that this number of voters can have. Places are nested, so choosing the farthest store each
    /// time gives it.
    /// </summary>
    public long LeastCloseness(int voters)
    {
        if (_least.TryGetValue(voters, out long known))
        {
            return known;
        }

        List<StoreView> left = [.. stores.Where(static store => store.WhyNoPeers is null)];
        var chosen = new List<StoreView>();
        long WeightOf(StoreView store) => chosen.Sum(other => Weight(other, store));

        long sum = 0;
        while (chosen.Count < voters && left.MinBy(WeightOf) is { } next)
        {
            sum += WeightOf(next);
            chosen.Add(next);
            left.Remove(next);
        }

        return _least[voters] = sum;
    }

    /// <summary>Names the two nearest voters, of which at least two share a place.</summary>
    public Why WhyShared(RegionView region)
    {
        StoreView[] voters = [.. region.Peers.Select(peer => VoterStore(peer, default)).OfType<StoreView>()];
        (StoreView one, StoreView other) = voters
            .SelectMany((one, i) => voters.Skip(i + 1).Select(other => (One: one, Other: other)))
            .MaxBy(static pair => pair.One.Nearness(pair.Other));
        return new Why(Reason.PlaceShared)
        {
            Store = one.Id,
            Other = other.Id,
            Name = string.Join('/', other.Location.Take(one.Nearness(other)).OfType<string>()),
        };
    }

    private static long Weight(StoreView one, StoreView other)
    {
        int nearness = one.Nearness(other);
        long weight = 0;
        for (int level = 0; level < one.Location.Count; level++)
        {
            weight = (weight * PairsMax) + (level < nearness ? 1 : 0);
        }

        return weight;
    }

    private StoreView? VoterStore(PeerView peer, StoreId without) =>
        peer.Voter && peer.Store != without ? _stores.GetValueOrDefault(peer.Store) : null;
}
