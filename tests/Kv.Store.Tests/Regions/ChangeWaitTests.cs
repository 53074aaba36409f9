using Kv.Base;
using Kv.Protocol.Placement.V1;
using Kv.Store.Tests.Loops;

namespace Kv.Store.Tests.Regions;

/// <summary>Changes of regions while the engines skip their WAL, so that a sync would cost a flush (Cut law).</summary>
public sealed class ChangeWaitTests : IDisposable
{
    private static readonly ulong[] Stores = [1, 2, 3];

    private readonly StoreGroup _group = RegionOrders.TwoRegions();

    public void Dispose() => _group.Dispose();

    [Fact]
    public void Split_WaitsForTheFlush_AndOtherRegionsDoNot()
    {
        SkipWal();
        Array.ForEach(Stores, store => _group[store].Held.Add("flush"));
        _group.Split(3, "m"u8.ToArray(), child: 100);
        _group.Pass(300);

        StoreGroup.Answer other = _group.Put(_group.LeaderOf(2), "a", "beside the split");
        StoreGroup.Answer behind = _group.Put(_group.LeaderOf(3), "c", "after the split");
        _group.Pass(100);
        Assert.NotEqual(0UL, other.Revision);
        Assert.True(behind.IsOpen);
        Assert.All(Stores, store => Assert.Equal(2, _group[store].Store!.Regions().Count));

        Array.ForEach(Stores, store => _group[store].Held.Remove("flush"));
        _group.Pass(300);

        Assert.NotNull(behind.Error?.EpochNotMatch);
        Assert.All(Stores, store => Assert.Equal(3, _group[store].Store!.Regions().Count));
        Assert.All(Stores, store => Assert.True(_group[store].Engine.SkipsWal, "an apply loop has synced"));
    }

    [Fact]
    public void MergeAndChangeOfPeers_CostTheApplyLoopsNoFlush()
    {
        SkipWal();

        _group.Merge(source: 3, target: 2);
        _group.Pass(300);
        ulong follower = 1 + (_group.LeaderOf(2) % 3);
        _group.ChangePeer(2, PeerStepKind.Remove, StoreGroup.PeerOf(2, follower).Value, follower);
        _group.Pass(3_000);

        Assert.Empty(_group[follower].Store!.Regions());
        Assert.Equal(2, Assert.Single(_group[_group.LeaderOf(2)].Store!.Regions()).Peers.Count);
        Assert.All(Stores, store => Assert.True(_group[store].Engine.SkipsWal, "an apply loop has synced"));
    }

    /// <summary>The split's batch marks all earlier entries as applied, so no start applies them again.</summary>
    [Fact]
    public void PowerCutAfterASplit_LosesNoEarlierWrite()
    {
        for (ulong seed = 1; seed <= 8; seed++)
        {
            using StoreGroup group = RegionOrders.TwoRegions();
            SkipWal(group);
            group.Write("x", "before the split");
            group.Split(3, "m"u8.ToArray(), child: 100);
            group.Pass(50);
            group.Write("a", "beside the split");

            Array.ForEach(Stores, store => group[store].Crash(new DeterministicRandom((10 * seed) + store)));
            Array.ForEach(Stores, store => group[store].Start());
            group.Pass(3_000);

            Assert.Equal(("before the split", "beside the split"), (group.Read("x"), group.Read("a")));
            group.AssertAlike();
        }
    }

    private void SkipWal() => SkipWal(_group);

    /// <summary>The durability loop would turn the WAL on again for so few writes.</summary>
    private static void SkipWal(StoreGroup group)
    {
        foreach (ulong store in Stores)
        {
            group[store].EngineDisk.SkipsWal = true;
            group[store].Held.Add("durable");
        }
    }
}
