using Kv.Server.Peer;

namespace Kv.Server.Tests;

public sealed class PacketLossTests
{
    [Theory]
    [InlineData(5, 2, true)]
    [InlineData(1_000, 300, true)]
    [InlineData(1_000, 10, false)]
    [InlineData(3, 0, false)]
    public void Link_IsLossyByItsShareOfRetransmissions_AndRecovers(uint sent, uint retransmitted, bool isLossy)
    {
        var clock = new StepClock();
        var loss = new PacketLoss(clock);
        for (int second = 0; second < 5; second++, clock.Seconds++)
        {
            loss.Count(sent, retransmitted);
        }

        Assert.Equal(isLossy, loss.IsLossy);
        for (int second = 0; second < 10; second++, clock.Seconds++)
        {
            loss.Count(sent, 0);
        }

        Assert.False(loss.IsLossy);
    }
}
