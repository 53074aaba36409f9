using System.Globalization;
using Kv.Recovery.Backup;

namespace Kv.Ctl.Tests.Backup;

public sealed class RaisedRevisionsTests
{
    /// <summary>Stores reject a revision above 2^63, and clients may keep revisions in signed numbers.</summary>
    [Theory]
    [InlineData("0001-01-01")]
    [InlineData("1969-12-31")]
    [InlineData("2038-01-19T03:14:07")]
    [InlineData("2038-01-20")]
    [InlineData("2106-02-08")]
    [InlineData("9999-12-31")]
    public void Choose_AnyClock_LeavesRoomForPromotionsBelow2To63(string date)
    {
        ulong revision = RaisedRevisions.Choose(At(date), highestKnown: 7);
        for (int i = 0; i < 100_000; i++)
        {
            ulong next = RaisedRevisions.Choose(At(date), revision);
            Assert.True(RaisedRevisions.IsRaisedLater(next, revision));
            revision = next;
        }

        Assert.InRange(revision, 1UL, (ulong)long.MaxValue);
    }

    /// <summary>A backup may be older than what its cluster was raised to, also by an earlier release.</summary>
    [Fact]
    public void Choose_LaterClock_HasAHigherTermWithoutKnowingTheEarlier()
    {
        ulong earlier = 0;
        for (DateTimeOffset now = At("2026-01-01"); now.Year < 2137; now = now.AddDays(1))
        {
            ulong revision = RaisedRevisions.Choose(now, highestKnown: 7);
            Assert.True(RaisedRevisions.IsRaisedLater(revision, earlier));
            Assert.True(RaisedRevisions.Choose(now.AddSeconds(1), highestKnown: 7) > revision);
            Assert.True(now.Year >= 2035 || revision == (ulong)now.ToUnixTimeSeconds() << 32);
            earlier = revision;
        }
    }

    private static DateTimeOffset At(string date) =>
        DateTimeOffset.Parse(date, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal);
}
