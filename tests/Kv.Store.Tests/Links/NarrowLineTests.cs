using Kv.Base;
using Kv.Protocol.Raft.V1;
using Kv.Store.Tests.Loops;

namespace Kv.Store.Tests.Links;

public sealed class NarrowLineTests
{
    private const ulong Suspect = 3;

    [Theory]
    [InlineData(1_000, 400, 0, false)]
    [InlineData(1_000, 40, 40, true)]
    [InlineData(0, 80, 0, true)]
    public void Delay_MakesAStoreFar_UnlessItsOwnWritesQueueUp(uint bytesPerMs, int outMs, int inMs, bool isFar)
    {
        bool[] verdicts = Run((from, to, news, ms) =>
        {
            news.ReceivedBytes += to == Suspect ? ms * bytesPerMs : 0;
            news.Echo -= from == Suspect || to == Suspect ? 1_000 * (outMs + inMs) : 0;

            // The echo of the earlier send time is corrected.
            news.SentAt -= to == Suspect ? 1_000 * inMs : 0;
            news.Echo += from == Suspect ? 1_000 * inMs : 0;
        });

        Assert.Equal([false, false, isFar], verdicts);
    }

    [Theory]
    [InlineData(2, 3_000, true)]
    [InlineData(1, 3_000, false)]
    [InlineData(2, 1_200, false)]
    public void Backlog_MakesAStoreFar_OnlyIfTwoOthersHaveWiderLinks(uint congestedLinks, uint otherRate, bool isFar)
    {
        bool[] verdicts = Run((from, to, news, ms) =>
        {
            news.ReceivedBytes += ms * (from == Suspect ? 1_000 : otherRate);
            news.AppendEcho -= from == Suspect && to <= congestedLinks ? 1_000_000 : 0;
        });

        Assert.Equal([false, false, isFar], verdicts);
    }

    /// <summary>Changes the news between the stores for ten seconds, and returns which stores are then far.</summary>
    private static bool[] Run(Action<ulong, ulong, LinkNews, ulong> change)
    {
        using var group = new StoreGroup(3, regions: 2);
        group.Pass(3_000);
        MoveLeader(group, region: 2, to: 1);
        MoveLeader(group, region: 3, to: 2);
        Instant began = group.Now;
        group.InTransit = (from, to, envelope) =>
            change(from, to, envelope.Heartbeat?.Link ?? new LinkNews(), (ulong)group.Now.MsSince(began));
        for (int i = 0; i < 100; i++)
        {
            group.Put(1, "a", "1");
            group.Put(2, "b", "1");
            group.Pass(100);
        }

        return [IsFar(group, 1), IsFar(group, 2), IsFar(group, Suspect)];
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
