using Kv.Protocol.V1;

namespace Kv.Protocol.Tests;

/// <summary>A disk whose median sync is quick, and whose longest ones are not.</summary>
public sealed class StutterTests
{
    private readonly LongestSyncs _syncs = new();
    private readonly SlowVerdict _verdict = new(SlownessCause.Disk, isSevere: true);

    [Fact]
    public void LongSyncInEverySecond_MakesTheDiskSlow_UntilItEnds()
    {
        Assert.Equal(20 - 8, Run(seconds: 20, longestMs: 600, usualMs: 3));
        Assert.Equal(
            new Slowness { Cause = SlownessCause.Disk, DelayMs = 600, UsualMs = 3, IsSevere = true }, _verdict.Current);

        Run(seconds: 30, longestMs: 3, usualMs: 3);

        Assert.Null(_verdict.Current);
    }

    [Fact]
    public void ProcessThatWasFrozenOnce_IsNotSlow() =>
        Assert.Equal(0, Run(seconds: 1, longestMs: 60_000, usualMs: 3) + Run(seconds: 20, longestMs: 3, usualMs: 3));

    [Theory]
    [InlineData(2_000, 2_000)]
    [InlineData(2_000, 0)]
    [InlineData(250, 3)]
    public void DiskLikeTheOthers_OrWithoutComparison_OrWithShortDelays_IsNotSlow(int longestMs, int usualMs) =>
        Assert.Equal(0, Run(seconds: 20, longestMs, usualMs));

    /// <summary>Returns for how many seconds the disk was slow.</summary>
    private int Run(int seconds, int longestMs, int usualMs)
    {
        int slow = 0;
        for (int second = 0; second < seconds; second++)
        {
            _syncs.Add(1_000);
            _syncs.Add(longestMs * 1_000L);
            _syncs.Add(1_000);
            _syncs.EndSecond();
            _verdict.Judge(_syncs.Mean, usualMs * 1_000L);
            slow += _verdict.Current is null ? 0 : 1;
        }

        return slow;
    }
}
