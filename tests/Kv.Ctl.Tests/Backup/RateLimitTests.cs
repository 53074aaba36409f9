using Kv.Recovery.Backup;

namespace Kv.Ctl.Tests.Backup;

public sealed class RateLimitTests
{
    [Fact]
    public void TakeAsync_AfterAPause_MakesUpForHalfASecondAtMost()
    {
        var clock = new ManualClock();
        var limit = new RateLimit(bytesPerSecond: 1_000, clock);
        clock.Seconds = 10;

        Assert.True(limit.TakeAsync(400, CancellationToken.None).IsCompleted);
        Assert.True(limit.TakeAsync(400, CancellationToken.None).IsCompleted);
        Assert.False(limit.TakeAsync(400, CancellationToken.None).IsCompleted);
    }

    [Fact]
    public void TakeAsync_WithoutALimit_NeverWaits()
    {
        var limit = new RateLimit(bytesPerSecond: 0, new ManualClock());
        Assert.True(limit.TakeAsync(long.MaxValue, CancellationToken.None).IsCompleted);
        Assert.True(limit.TakeAsync(long.MaxValue, CancellationToken.None).IsCompleted);
    }

    private sealed class ManualClock : TimeProvider
    {
        public long Seconds { get; set; }

        public override long TimestampFrequency => 1;

        public override long GetTimestamp() => Seconds;
    }
}
