using Kv.Protocol.Placement.V1;
using Kv.Protocol.V1;

namespace Kv.Placement.Tests.Oracle;

/// <summary>
/// Says whether a cluster has a good state: every region is writable, and has three voters on permitted stores in as
/// many zones as there are. It shares no code with placement. It searches for a maximum flow of bytes from regions
/// through zones to stores, as if a replica could be divided.
/// </summary>
internal sealed class PlacementOracle(GeneratedCluster cluster)
{
    private const string Source = "source";
    private const string Sink = "sink";

    private readonly int _zones = Math.Clamp(
        cluster.Stores.Where(static store => !store.IsBanned).DistinctBy(static store => store.Zone).Count(),
        1,
        GeneratedCluster.Voters);

    public OracleVerdict Judge()
    {
        long largest = cluster.World.Regions.Max(static region => (long)region.Bytes);
        long WithSpare(ModelStore store) => store.CapacityBytes - (store.CapacityBytes / 10) - (2 * largest);
        static long ToTheLastByte(ModelStore store) => store.CapacityBytes + ModelStore.FullMarginBytes;
        static bool IsFullAnyway(ModelStore store) => store.CapacityBytes < 0;

        return Fits(WithSpare, mayBeFull: IsFullAnyway) ? OracleVerdict.Possible
            : Fits(ToTheLastByte, mayBeFull: IsFullAnyway) ? OracleVerdict.Tight
            : Fits(ToTheLastByte, mayBeFull: static _ => true) ? OracleVerdict.Overfull
            : OracleVerdict.Impossible;
    }

    public bool IsGood(RegionReport region) => cluster.IsWritable(region) && ObeysRules(region);

    public bool ObeysRules(RegionReport region) => region.Region.Peers.Count == GeneratedCluster.Voters
        && region.Region.Peers.All(static peer => peer.Role == PeerRole.Voter)
        && !cluster.StoresOf(region).Any(static store => store.IsBanned)
        && cluster.StoresOf(region).DistinctBy(static store => store.Zone).Count() == _zones;

    private static long MaximumFlow(Dictionary<string, Dictionary<string, long>> left)
    {
        long total = 0;
        while (FindPath(left) is { } path)
        {
            long flow = path.Min(step => left[step.From][step.To]);
            foreach ((string from, string to) in path)
            {
                left[from][to] -= flow;
                left[to][from] += flow;
            }

            total += flow;
        }

        return total;
    }

    private static List<(string From, string To)>? FindPath(Dictionary<string, Dictionary<string, long>> left)
    {
        var cameFrom = new Dictionary<string, string> { [Source] = Source };
        var next = new Queue<string>([Source]);
        while (!cameFrom.ContainsKey(Sink) && next.TryDequeue(out string? from))
        {
            foreach ((string to, long capacity) in left[from])
            {
                if (capacity > 0 && cameFrom.TryAdd(to, from))
                {
                    next.Enqueue(to);
                }
            }
        }

        if (!cameFrom.ContainsKey(Sink))
        {
            return null;
        }

        var path = new List<(string, string)>();
        for (string at = Sink; at != Source; at = cameFrom[at])
        {
            path.Add((cameFrom[at], at));
        }

        return path;
    }

    private bool Fits(Func<ModelStore, long> capacityOf, Func<ModelStore, bool> mayBeFull)
    {
        var edges = new Dictionary<string, Dictionary<string, long>>();
        void Join(string from, string to, long capacity)
        {
            edges.TryAdd(from, []);
            edges.TryAdd(to, []);
            edges[from][to] = capacity;
            edges[to][from] = 0;
        }

        long wanted = 0;
        foreach (RegionReport region in cluster.World.Regions)
        {
            string name = $"region {region.Region.Id}";
            long bytes = Math.Max(1, (long)region.Bytes);
            wanted += GeneratedCluster.Voters * bytes;
            Join(Source, name, GeneratedCluster.Voters * bytes);

            // One voter may stay on a store that has no space: the two others take the writes.
            Join($"{name} without space", Sink, bytes);
            foreach (ModelStore store in cluster.Stores.Where(static store => !store.IsBanned))
            {
                bool isThere = cluster.StoresOf(region).Contains(store);
                string zone = $"{name} in {store.Zone}";
                string peer = $"{name} on {store.Id}";
                Join(name, zone, (GeneratedCluster.Voters + 1 - _zones) * bytes);
                Join(zone, peer, isThere || !store.IsSlow ? bytes : 0);
                Join(peer, $"store {store.Id}", bytes);
                Join(peer, $"{name} without space", isThere && mayBeFull(store) ? bytes : 0);
                Join($"store {store.Id}", Sink, Math.Max(0, capacityOf(store)));
            }
        }

        return MaximumFlow(edges) == wanted;
    }
}
