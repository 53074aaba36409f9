using Kv.Base;
using Kv.Store.Reporting;

namespace Kv.Store.Tests.Loops;

/// <summary>A scrape counts the regions in slices, so that no turn of the raft loop visits them all.</summary>
public sealed class PeerCensusTests
{
    private const int Regions = (2 * PeerCensus.RegionsPerTurnMax) + 1;

    [Fact]
    public void Describe_ThreeSlicesOfRegions_TakesThreeTurns_WhichLaterCallersShare()
    {
        using var group = new StoreGroup(1, Regions);
        group.Pass(3_000);
        LocalStore store = group[1].Store!;
        var results = new List<StoreStatus>();

        for (int turn = 0; turn < 3; turn++)
        {
            Assert.Empty(results);
            store.Describe(results.Add);
            store.Pumps[0].RunOnce();
        }

        // The third caller came after the last slice, and began a new count.
        Assert.Equal(2, results.Count);
        group.Settle();
        Assert.Equal([Regions, Regions, Regions], results.Select(static status => status.LeaderCount));
    }

    [Fact]
    public void Describe_WithAnUnreachableStore_SumsAllSlices()
    {
        using var group = new StoreGroup(3, Regions);
        group.Pass(3_000);
        ReplicationNumbers healthy = Status(group, 1).Replication;
        Assert.Equal((0, 0), (healthy.UnderReplicatedCount, healthy.WithoutQuorumCount));
        Assert.Equal([0L, 0L], healthy.LagEntries.Values);

        group.Isolate(3);
        group.Pass(8_000);

        StoreStatus[] others = [Status(group, 1), Status(group, 2)];
        Assert.Equal(Regions, others.Sum(static status => status.LeaderCount));
        Assert.Equal(Regions, others.Sum(static status => status.Replication.UnderReplicatedCount));
        Assert.Equal(Regions, Status(group, 3).Replication.WithoutQuorumCount);

        ulong leader = group[1].Show().Status.LeaderStoreId;
        long lag = Status(group, leader).Replication.LagEntries[new StoreId(3)];
        group.Put(leader, "a", "1");
        group.Pass(200);
        Assert.Equal(lag + 1, Status(group, leader).Replication.LagEntries[new StoreId(3)]);
    }

    private static StoreStatus Status(StoreGroup group, ulong store)
    {
        StoreStatus? status = null;
        group[store].Store!.Describe(described => status = described);
        group.Settle();
        return status!;
    }
}
