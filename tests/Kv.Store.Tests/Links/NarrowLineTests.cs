using Kv.Base;
using Kv.Protocol.Raft.V1;
using Kv.Store.Tests.Loops;

namespace Kv.Store.Tests.Links;

public sealed class NarrowLineTests
{
    private const ulong Narrow = 3;

    [Theory]
    [InlineData(2, 0, true)]
    [InlineData(1, 0, false)]
    [InlineData(2, 40, false)]
    public void Queue_MakesAStoreFar_OnlyIfTwoOthersHaveFasterLinks(uint congestedLinks, int otherQueueMs, bool isFar)
    {
        using var group = new StoreGroup(3, regions: 2);
        group.Pass(3_000);
        MoveLeader(group, region: 2, to: 1);
        MoveLeader(group, region: 3, to: 2);
        Instant began = group.Now;
        group.InTransit = (from, to, envelope) =>
        {
            LinkNews news = envelope.Heartbeat?.Link ?? new LinkNews();
            news.ReceivedBytes += (ulong)group.Now.MsSince(began) * 1_000;
            news.Echo -= 1_000 * (from == Narrow || to == Narrow ? 40 : otherQueueMs);
            news.AppendEcho -= from == Narrow && to <= congestedLinks ? 1_000_000 : 0;
        };

        for (int i = 0; i < 100; i++)
        {
            group.Put(1, "a", "1");
            group.Put(2, "b", "1");
            group.Pass(100);
        }

        Assert.Equal([false, false, isFar], [IsFar(group, 1), IsFar(group, 2), IsFar(group, Narrow)]);
    }

    private static void MoveLeader(StoreGroup group, ulong region, ulong to)
    {
        ulong leader = group[to].Show(region).Status.LeaderStoreId;
        group[leader].Store!.TransferLeader(new RegionId(region), new StoreId(to), Assert.Null);
        group.Pass(500);
    }

    private static bool IsFar(StoreGroup group, ulong store)
    {
        bool isFar = false;
        group[store].Store!.Describe(status => isFar = status.Links.Slowness is not null);
        group.Settle();
        return isFar;
    }
}
