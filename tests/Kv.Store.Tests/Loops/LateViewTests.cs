using Kv.Protocol.V1;

namespace Kv.Store.Tests.Loops;

public sealed class LateViewTests
{
    /// <summary>Read law: the gate is checked again after the view is taken.</summary>
    [Fact]
    public void ReadLoopStallsBetweenGateAndView_ADeposedLeaderServesNoStaleValue()
    {
        using var group = new StoreGroup(3);
        ulong old = group.AwaitLeader();
        group.Put(old, "a", "stale");
        group.Pass(100);
        StoreGroup.Answer read = group.Ask(
            old, new Request { MultiGet = new MultiGetRequest { Keys = { StoreGroup.KeyOf("a") } } });

        ThreadPause.At("region.holds", group[old], "read", () =>
        {
            Assert.True(read.IsOpen);
            group.Isolate(old);
            group.Pass(2_000);
            StoreGroup.Answer newer = group.Put(group.AwaitLeader(), "a", "newer");
            group.Pass(100);
            Assert.NotEqual(0UL, newer.Revision);
        });
        group.Pass(100);

        Assert.NotNull(read.Error?.NotLeader);
    }
}
