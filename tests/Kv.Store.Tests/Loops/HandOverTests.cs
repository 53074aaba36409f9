using Kv.Base;
using Kv.Protocol.Placement.V1;
using Kv.Protocol.Raft.V1;
using Kv.Raft;
using Kv.Store.Wire;

namespace Kv.Store.Tests.Loops;

/// <summary>
/// Leadership that is handed over (Transfer law): only to who answers, by an order that has an end, and a region after
/// the other when a store stops.
/// </summary>
public sealed class HandOverTests
{
    private const ulong Region = 2;

    /// <summary>Most of them sleep.</summary>
    [Theory]
    [InlineData(1_500)]
    [InlineData(8_000)]
    public void StoreStops_EveryRegionIsHandedOver_AFewAtATime_AndToBothOthers(int quietMs)
    {
        const int Regions = 240;
        const ulong Stopping = 1;
        using var group = new StoreGroup(3, Regions);
        group.Pass(quietMs);
        int led = Led(group, Stopping);
        Assert.InRange(led, Regions / 4, Regions);

        group.Sent.Clear();
        group[Stopping].Store!.BeginStop();
        group[Stopping].Show();
        Assert.InRange(group.Sent.Select(static message => message.RegionId).Distinct().Count(), 1, 64);

        int before = group.Regions.Count(region => LeaderOf(group, region.Id.Value) != Stopping);
        for (int i = 0; Led(group, Stopping) > 0; i++)
        {
            Assert.True(i < 50, $"{Led(group, Stopping)} regions are still led by the store that stops");
            group[Stopping].Store!.BeginStop();
            group.Pass(20);
        }

        group.Pass(200);
        int[] leaders = [.. group.Regions.Select(region => (int)LeaderOf(group, region.Id.Value))];
        Assert.Equal(Regions, before + led);
        Assert.DoesNotContain((int)Stopping, leaders);
        Assert.All(leaders.GroupBy(static one => one), one => Assert.InRange(one.Count(), Regions / 3, Regions));
    }

    /// <summary>The first successor has just frozen. Nobody notices but the store that stops.</summary>
    [Fact]
    public void StoreStops_SuccessorDoesNotAnswer_WritesGoOnUntilTheNextOneTakesTheRegion()
    {
        using var group = new StoreGroup(3);
        ulong stopping = group.AwaitLeader();
        group.Pass(1_000);

        // Of two that are as good, the region's number decides.
        ulong first = stopping == 1 ? 2UL : 1UL;
        group[first].Held.Add("raft");
        group.Pass(200);
        int refused = 0;
        for (int i = 0; group[stopping].Show().Status.LeaderStoreId == stopping; i++)
        {
            Assert.True(i < 200, "the region is still led by the store that stops");
            group[stopping].Store!.BeginStop();
            StoreGroup.Answer put = group.Put(stopping, "a", $"{i}");
            group.Pass(10);
            refused += put.Revision == 0 ? 1 : 0;
        }

        group.Pass(100);
        ulong next = 6 - stopping - first;
        Assert.Equal(next, group[next].Show().Status.LeaderStoreId);
        Assert.InRange(refused, 0, 3);
    }

    /// <summary>By whatever way the order comes, it is the target that has to answer first.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void OrderedToAStoreThatHasJustFrozen_RegionGoesOnWhereItIs(bool byPlacement)
    {
        using var group = new StoreGroup(3);
        ulong leader = group.AwaitLeader();
        group.Pass(1_000);
        ulong frozen = (leader % 3) + 1;
        group[frozen].Held.Add("raft");
        group.Pass(200);
        ulong term = group[leader].Show().Status.Term;
        Order(group, leader, frozen, byPlacement);
        for (int i = 0; i < 150; i++)
        {
            StoreGroup.Answer put = group.Put(leader, "a", $"{i}");
            group.Pass(10);
            Assert.True(put.Revision > 0, $"write {i} was not taken: {put.Error}");
        }

        group[frozen].Held.Clear();
        group.Pass(1_000);
        Assert.Equal((leader, term), (group[frozen].Show().Status.LeaderStoreId, group[leader].Show().Status.Term));

        // The same order for who is there.
        Order(group, leader, frozen, byPlacement);
        group.Pass(300);
        Assert.Equal(frozen, group[frozen].Show().Status.LeaderStoreId);
    }

    [Fact]
    public void OrderOfPlacementToASilentStore_IsNotBegun()
    {
        using var group = new StoreGroup(3);
        ulong leader = group.AwaitLeader();
        ulong silent = (leader % 3) + 1;
        group.Isolate(silent);
        group.Pass(2_000);
        ulong term = group[leader].Show().Status.Term;
        Order(group, leader, silent, byPlacement: true);
        group.Heal();
        group.Pass(50);
        Assert.Equal((leader, term), (group[leader].Show().Status.LeaderStoreId, group[leader].Show().Status.Term));
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(100, true)]
    public void Transfer_WhoseTargetDoesNotAnswer_MakesOnlyAFarStoreResign(int roundTripMs, bool resigns)
    {
        using var group = new StoreGroup(3);
        ulong leader = group.AwaitLeader();
        ulong target = (leader % 3) + 1;
        ulong other = 6 - leader - target;
        group.InTransit = (_, to, envelope) => envelope.Heartbeat?.Link.Echo -= to == leader ? roundTripMs * 1_000 : 0;
        group.Pass(8_000);
        group.InTransit += (_, to, envelope) =>
        {
            if (to == target)
            {
                envelope.Appends.Clear();
                envelope.Messages.Clear();
            }
        };

        Order(group, leader, target, byPlacement: true);
        group.Pass(300);
        Assert.Equal(leader, group[other].Show().Status.LeaderStoreId);
        group.Pass(1_200);

        Assert.True(group[resigns ? other : leader].IsLeader);
    }

    /// <summary>The order was here before the loop stood still: by now somebody else may lead.</summary>
    [Theory]
    [InlineData(0, true)]
    [InlineData(1_500, false)]
    public void OrderToCampaign_WaitedWhileTheLoopStoodStill_IsNotObeyed(int frozenMs, bool isObeyed)
    {
        using var group = new StoreGroup(3);
        ulong leader = group.AwaitLeader();
        group.Pass(1_000);
        ulong heir = (leader % 3) + 1;
        ulong term = group[leader].Show().Status.Term;
        group[heir].Held.Add("raft");
        var order = new Message
        {
            Kind = MessageKind.TimeoutNow,
            From = StoreGroup.PeerOf(Region, leader),
            To = StoreGroup.PeerOf(Region, heir),
            Term = new Term(term),
        };
        var envelope = new StoreEnvelope();
        envelope.Messages.Add(RaftWire.ToWire(new RegionId(Region), order));
        group.Deliver(leader, heir, envelope);
        group.Pass(frozenMs);
        group.Sent.Clear();
        group[heir].Held.Clear();
        group.Settle();
        Assert.Equal(isObeyed, group.Sent.Exists(m => Kind(m) == MessageKind.Vote && m.Transfer));
        Assert.Equal(isObeyed ? heir : leader, group[leader].Show().Status.LeaderStoreId);
    }

    private static MessageKind Kind(RaftMessage message) => (MessageKind)message.Kind;

    private static int Led(StoreGroup group, ulong store)
    {
        int led = -1;
        group[store].Store!.Describe(status => led = status.LeaderCount);
        group[store].Show();
        return led;
    }

    private static ulong LeaderOf(StoreGroup group, ulong region) => group[1].Show(region).Status.LeaderStoreId;

    private static void Order(StoreGroup group, ulong leader, ulong to, bool byPlacement)
    {
        if (!byPlacement)
        {
            group[leader].Store!.TransferLeader(new RegionId(Region), new StoreId(to), Assert.Null);
            return;
        }

        var orders = new PlacementOrders { PlacementTerm = 1 };
        orders.Transfers.Add(new TransferOrder
        {
            RegionId = Region,
            Epoch = group[leader].Show().Status.Region.Epoch,
            ToPeerId = StoreGroup.PeerOf(Region, to).Value,
            Reason = "asked",
        });
        group[leader].Store!.SendOrders(new StoreId(leader), orders);
    }
}
