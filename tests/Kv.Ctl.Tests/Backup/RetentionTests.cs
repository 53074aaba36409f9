using Kv.Recovery.Backup.Schedule;

namespace Kv.Ctl.Tests.Backup;

public sealed class RetentionTests
{
    private static readonly DateTimeOffset Noon = new(2027, 1, 20, 12, 0, 0, TimeSpan.Zero);
    private static readonly RetentionPolicy Points = new(Keep: 2, HasPoints: true);
    private static readonly RetentionPolicy NewestTwo = new(Keep: 2, HasPoints: false);

    [Fact]
    public void Points_AreThinnedOut_AndEveryDifferentialKeepsItsBase()
    {
        StoredPoint[] points =
        [
            At(-72), At(-48), At(-30), At(-29, of: -30), At(-10, of: -30), At(-9.75, of: -30), At(-6),
            At(-2, of: -6), At(-1.75, of: -6), At(0, of: -6),
        ];

        Assert.Equal("-72 -48 -29 -9.75", Removed(points, Points with { Keep = 1 }));
        Assert.Equal("-72 -29 -9.75", Removed(points, Points with { Keep = 3 }));
    }

    [Fact]
    public void CorruptBackup_DoesNotStandForItsDay() => Assert.Equal(
        "-48", Removed([At(-48) with { IsCorrupt = true }, At(-47), At(-24), At(0)], Points with { Keep = 3 }));

    [Fact]
    public void BackupsInTheFuture_Stay_AndDoNotCount() =>
        Assert.Equal("-48", Removed([At(720), At(744), At(-48), At(-24), At(0)], NewestTwo));

    [Fact]
    public void BackupWithTheLatestWrites_Stays_AlthoughItsClockWasBehind() => Assert.Equal(
        "-48", Removed([At(-9_000) with { Revision = 9 }, At(-48), At(-24), At(0) with { Revision = 8 }], NewestTwo));

    [Fact]
    public void ClockThatJumpsAhead_LeavesThePointsBeforeIt_ForADay()
    {
        StoredPoint[] before = [At(-3), At(-2, of: -3), At(-1.75, of: -3)];

        Assert.Equal("", Removed([.. before, At(720)], Points));
        Assert.Equal("-3 -2 -1.75", Removed([.. before, At(720), At(745)], Points));
    }

    [Fact]
    public void PointsOfAnotherCluster_AreRemovedOnlyByName()
    {
        StoredPoint[] points = [At(-999) with { ClusterId = 2 }, At(-998, of: -999) with { ClusterId = 2 }, At(0)];

        Assert.Equal("", Removed(points, Points));
        Assert.Equal("-999 -998", Removed(points, Points, removedCluster: 2));
    }

    [Fact]
    public void DifferentialOfAPerson_KeepsItsBase() => Assert.Equal(
        "-48", Removed([At(-72), At(-71, of: -72) with { Exemption = "mine" }, At(-48), At(-24), At(0)], NewestTwo));

    [Fact]
    public void TwoMonthsOfPoints_KeepAWeek_InBoundedSpace()
    {
        List<StoredPoint> points = [];
        double full = 0;
        for (double hours = 0; hours < 60 * 24; hours += 0.25)
        {
            full = hours - full > 24 ? hours : full;
            points.Add(At(hours, hours > full ? full : null));
            IReadOnlyList<RetentionDecision> decisions = Retention.Decide(points, points[^1], Points with { Keep = 7 });
            points = [.. points.Except(Retention.Removed(decisions))];
            Assert.InRange(points.Count, 1, 16 + 21 + 8);
        }

        Assert.Equal(7, points.Count(static point => point.BaseName is null));
        Assert.Equal(16, points.Count(point => points[^1].Time - point.Time < TimeSpan.FromHours(4)));
    }

    private static StoredPoint At(double hours, double? of = null) => new()
    {
        Name = $"{hours}",
        ClusterId = 1,
        Time = Noon.AddHours(hours),
        BaseName = of is null ? null : $"{of}",
    };

    /// <summary>The last point has just been taken.</summary>
    private static string Removed(StoredPoint[] points, RetentionPolicy policy, ulong? removedCluster = null) =>
        string.Join(' ', Retention.Removed(Retention.Decide(points, points[^1], policy, removedCluster))
            .Select(static point => point.Name));
}
