using Kv.Protocol.V1;

namespace Kv.Protocol.Tests;

public sealed class StoreHealthTests
{
    /// <summary>A letter per other store: stable, unstable, or gone.</summary>
    [Theory]
    [InlineData("u", false)]
    [InlineData("us", false)]
    [InlineData("uu", true)]
    [InlineData("uus", true)]
    [InlineData("uuss", false)]
    [InlineData("uusg", true)]
    public void Network_IsBad_WhenMostLinksAndAtLeastTwoAreUnstable(string others, bool expected)
    {
        var links = LinkCounts.Of(others, runs: static other => other != 'g', isUnstable: static other => other == 'u');

        Assert.Equal(expected, StoreHealth.Judge(false, false, null, links).HasBadNetwork);
    }

    [Theory]
    [InlineData(SlownessCause.Disk, false, true, false, false)]
    [InlineData(SlownessCause.Disk, true, true, true, false)]
    [InlineData(SlownessCause.Distance, false, false, false, true)]
    public void Slowness_HasOneMeaning(SlownessCause cause, bool isSevere, bool slow, bool verySlow, bool far)
    {
        var health = StoreHealth.Judge(false, false, new Slowness { Cause = cause, IsSevere = isSevere }, default);

        Assert.Equal((slow, verySlow, far), (health.HasSlowDisk, health.HasVerySlowDisk, health.IsFar));
    }

    [Fact]
    public void FullStore_IsLowOnSpace() =>
        Assert.True(StoreHealth.Judge(isLowOnSpace: false, isFull: true, null, default).IsLowOnSpace);
}
