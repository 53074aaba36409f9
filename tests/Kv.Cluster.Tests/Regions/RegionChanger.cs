using Kv.Base;
using Kv.Client;
using Kv.Client.Admin;
using Kv.Protocol.V1;

namespace Kv.Cluster.Tests.Regions;

/// <summary>
/// Changes the regions of a running cluster one after the other, as an administrator does: towards a wanted count by
/// splits or merges, and now and then a peer is made anew or a leader moved. What is refused is tried later: placement
/// moves with the stores that are killed, and a region may be changing already.
/// </summary>
internal sealed class RegionChanger(TestCluster cluster, KvAdmin admin, DeterministicRandom random)
{
    private readonly SortedDictionary<string, int> _changes = new(StringComparer.Ordinal);
    private string _lastRefusal = "none";

    /// <summary>Regions at the last change.</summary>
    public int Regions { get; private set; } = 1;

    /// <summary>One change towards so many regions.</summary>
    public async Task ChangeAsync(int wanted)
    {
        TestContext.Current.CancellationToken.ThrowIfCancellationRequested();
        string what;
        try
        {
            List<RegionStatus> regions = [.. (await admin.RegionsAsync()).Where(static region => !region.System)];
            if (regions.Count == 0)
            {
                throw new KvException("placement has just moved and knows no region yet");
            }

            Regions = regions.Count;
            what = await ChangeAsync(regions[random.Next(regions.Count)].Region.Id, wanted);
        }
        catch (KvException e)
        {
            what = "refused";
            _lastRefusal = e.Message;
            await Task.Delay(100);
        }

        _changes[what] = _changes.GetValueOrDefault(what) + 1;
    }

    public override string ToString() =>
        $"{Regions} regions; {string.Join(", ", _changes.Select(change => $"{change.Value} {change.Key}"))}; "
        + $"last refusal: {_lastRefusal}";

    private async Task<string> ChangeAsync(ulong region, int wanted)
    {
        ulong store = (ulong)random.Next(1, cluster.Stores.Count + 1);
        if (random.Chance(0.1))
        {
            var change = new ChangePeersRequest { RegionId = region };
            change.Changes.Add(new PeerChange { Kind = PeerChangeKind.Remove, StoreId = store });
            change.Changes.Add(new PeerChange { Kind = PeerChangeKind.AddVoter, StoreId = store });
            await admin.ChangePeersAsync(change);
            return "peers made anew";
        }

        if (Regions == wanted || random.Chance(0.1))
        {
            await admin.TransferLeaderAsync(region, store);
            return "leaders moved";
        }

        if (Regions > wanted)
        {
            await admin.MergeRegionsAsync(new MergeRegionsRequest { RegionId = region });
            return "merges";
        }

        uint parts = (uint)Math.Min(random.Next(2, 6), wanted - Regions + 1);
        await admin.SplitRegionAsync(new SplitRegionRequest { RegionId = region, Count = parts });
        return "splits";
    }
}
