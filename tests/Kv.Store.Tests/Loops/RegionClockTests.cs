using Kv.Base;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Store.Regions;

namespace Kv.Store.Tests.Loops;

public sealed class RegionClockTests
{
    private const ulong Hour = 3_600_000_000;
    private const ulong Own = 100 * Hour;

    [Theory]
    [InlineData("100", 0)]
    [InlineData("101 101", 1)]
    [InlineData("99 99", -1)]
    [InlineData("100 101", 0)]
    [InlineData("5 101 6 101 101 101", 1)]
    [InlineData("0 99 99", -1)]
    [InlineData("98 98 100 100", 0)]
    public void Clock_GoesByMostOthers_AndIsChangedOnce(string hours, int corrected)
    {
        var clock = new RegionClock(new StandingClock());
        ulong[] shown = [.. hours.Split(' ').Select(static hour => ulong.Parse(hour) * Hour)];
        long sum = 0;
        ulong store = 2;
        int others = shown.Count(static shows => shows != 0);
        foreach (ulong shows in shown)
        {
            sum += clock.Compare(new StoreId(store++), shows, others);
        }

        Assert.Equal(corrected * (long)Hour, sum);
        Assert.Equal((long)Own + sum, (long)clock.Now());
        Assert.True(clock.IsCompared);
        Assert.Equal(0, clock.Compare(new StoreId(99), 5 * Hour, 1));
    }

    /// <summary>Of two clocks that differ nobody knows which is wrong; and half of all are not most.</summary>
    [Theory]
    [InlineData("5", 1)]
    [InlineData("5 6", 2)]
    [InlineData("5 5", 3)]
    [InlineData("5 5 100", 4)]
    public void Clock_IsLeftAlone_WhileMostDoNotAgree(string hours, int others)
    {
        var clock = new RegionClock(new StandingClock());
        for (int times = 0; times < 3; times++)
        {
            ulong store = 2;
            foreach (string hour in hours.Split(' '))
            {
                Assert.Equal(0, clock.Compare(new StoreId(store++), ulong.Parse(hour) * Hour, others));
            }
        }

        Assert.False(clock.IsCompared);
        Assert.Equal(Own, clock.Now());
    }

    /// <summary>
    /// Whatever ends by region time would otherwise wait for hours, or end at once when the clock is put right.
    /// </summary>
    [Fact]
    public void RegionTimeAheadOfTheClock_GoesOnAtHalfTheSpeed_UntilTheClockHasCaughtUp()
    {
        var time = new StandingClock();
        var clock = new RegionClock(time);
        var region = new RegionHandle(
            new RegionDescriptor(new RegionId(2), [2], [3], new Epoch(1, 1), []),
            new PeerDescriptor(new PeerId(20), new StoreId(1), PeerRole.Voter));
        Assert.Equal(Own, clock.Now(region));
        region.RegionTime = Own + (2 * Hour);
        Assert.Equal(Own + (2 * Hour), clock.Now(region));
        time.Advance(Hour);
        Assert.Equal(Own + (5 * Hour / 2), clock.Now(region));
        region.RegionTime = Own + (5 * Hour / 2);
        time.Advance(Hour);
        Assert.Equal(Own + (3 * Hour), clock.Now(region));
        time.Advance(3 * Hour);
        Assert.Equal(Own + (5 * Hour), clock.Now(region));
    }

    /// <summary>A jump would end the leases early that were renewed during the pause.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void RegionTimeAheadOfTheClock_AReaderPausesAfterTheClock_DoesNotJump(int reading)
    {
        var time = new StandingClock();
        var clock = new RegionClock(time);
        var region = new RegionHandle(
            new RegionDescriptor(new RegionId(2), [2], [3], new Epoch(1, 1), []),
            new PeerDescriptor(new PeerId(20), new StoreId(1), PeerRole.Voter));
        region.RegionTime = Own + (9 * Hour);
        ulong seenMeanwhile = 0;
        time.AfterReading = () =>
        {
            if (--reading == 0)
            {
                time.Advance(Hour);
                seenMeanwhile = clock.Now(region);
            }
        };

        clock.Now(region);

        Assert.Equal(seenMeanwhile, clock.Now(region));
    }

    private sealed class StandingClock : TimeProvider
    {
        private long _nanoseconds;

        public override long TimestampFrequency => 1_000_000_000;

        public void Advance(ulong microseconds) => _nanoseconds += (long)microseconds * 1_000;

        public Action? AfterReading { get; set; }

        public override long GetTimestamp()
        {
            long now = _nanoseconds;
            AfterReading?.Invoke();
            return now;
        }

        public override DateTimeOffset GetUtcNow() =>
            DateTimeOffset.UnixEpoch.AddTicks((long)Own * TimeSpan.TicksPerMicrosecond);
    }
}
