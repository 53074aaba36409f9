using Kv.Base;

namespace Kv.Recovery.Backup.Schedule;

/// <summary>How many backups stay.</summary>
/// <param name="Keep">The number of backups; among restore points, the number of days with a full backup.</param>
/// <param name="HasPoints">The backups are restore points, which are thinned out as they age.</param>
internal sealed record RetentionPolicy(int Keep, bool HasPoints);

/// <summary>What becomes of a point, and why.</summary>
internal sealed record RetentionDecision(StoredPoint Point, bool Stays, string Reason);

/// <summary>
/// Decides which points stay. It reads no clock: ages count from the newest point, so that a pause of the backups
/// removes nothing.
/// </summary>
internal sealed class Retention
{
    private static readonly TimeSpan AllPointsAge = TimeSpan.FromHours(4);
    private static readonly TimeSpan Day = TimeSpan.FromDays(1);

    /// <summary>The first reason for which each point stays, by its name.</summary>
    private readonly Dictionary<string, string> _reasons = new(StringComparer.Ordinal);

    private Retention()
    {
    }

    /// <summary>The point that counts as the newest when none was just taken; null = no point can.</summary>
    public static StoredPoint? FindNewest(IEnumerable<StoredPoint> points, DateTimeOffset now) => points
        .Where(point => point.Exemption is null && !FutureDates.IsFuture(point.Time, now))
        .MaxBy(static point => point.Time);

    /// <summary>One decision for each point, in the same order.</summary>
    /// <param name="points">All points of one place.</param>
    /// <param name="newest">The point just taken, or that of <see cref="FindNewest"/>. Null = all points stay.</param>
    /// <param name="policy">Applies to the cluster of the newest point.</param>
    /// <param name="removedCluster">Another cluster whose points the user wants to be removed; null = none.</param>
    public static IReadOnlyList<RetentionDecision> Decide(
        IReadOnlyList<StoredPoint> points, StoredPoint? newest, RetentionPolicy policy, ulong? removedCluster = null)
    {
        Invariant.Require(newest is null || (points.Contains(newest) && newest.ClusterId != removedCluster));
        var retention = new Retention();
        foreach (StoredPoint point in points)
        {
            retention.KeepIfOutsideTheRules(point, newest, removedCluster);
        }

        if (newest is not null)
        {
            retention.KeepByPolicy(points, newest, policy);
        }

        retention.KeepBases(points);
        string tooOld = policy.HasPoints ? "no rule keeps it any longer" : $"it is not among the newest {policy.Keep}";
        return
        [
            .. points.Select(point => retention._reasons.TryGetValue(point.Name, out string? reason)
                ? new RetentionDecision(point, Stays: true, reason)
                : new RetentionDecision(
                    point, Stays: false, point.ClusterId == removedCluster ? "its cluster is to be removed" : tooOld)),
        ];
    }

    public static IEnumerable<StoredPoint> Removed(IEnumerable<RetentionDecision> decisions) =>
        decisions.Where(static decision => !decision.Stays).Select(static decision => decision.Point);

    /// <summary>A warning of the points that are dated in the future; null = none is.</summary>
    public static string? DescribeFutureDates(IEnumerable<StoredPoint> points, DateTimeOffset now)
    {
        (string, DateTimeOffset)[] dates = [.. points.Select(static point => (point.Title ?? point.Name, point.Time))];
        return FutureDates.Describe(dates, now) is { } future
            ? $"{future}; such a backup stays until its date has passed, or you remove it"
            : null;
    }

    private static long HourOf(StoredPoint point) => point.Time.UtcTicks / TimeSpan.TicksPerHour;

    private static long DayOf(StoredPoint point) => point.Time.UtcTicks / TimeSpan.TicksPerDay;

    private void Keep(StoredPoint point, string reason) => _reasons.TryAdd(point.Name, reason);

    private void KeepIfOutsideTheRules(StoredPoint point, StoredPoint? newest, ulong? removedCluster)
    {
        if (point.Exemption is { } exemption)
        {
            Keep(point, exemption);
        }

        if (point.ClusterId == removedCluster)
        {
            return;
        }

        if (newest is null)
        {
            Keep(point, "the current cluster has no backup with a real date here");
        }
        else if (point.ClusterId != newest.ClusterId)
        {
            Keep(point, "it is of another cluster");
        }
        else if (point.Time > newest.Time)
        {
            // While the clock is behind, it is the real points that look like this.
            Keep(point, "it is dated in the future");
        }
    }

    private void KeepByPolicy(IReadOnlyList<StoredPoint> points, StoredPoint newest, RetentionPolicy policy)
    {
        StoredPoint[] own =
        [
            .. points.Where(point => point.ClusterId == newest.ClusterId && !_reasons.ContainsKey(point.Name))
                .OrderBy(static point => point.Time),
        ];
        Keep(newest, "it is the newest");
        if (own.MaxBy(static point => point.Revision) is { Revision: > 0 } latest)
        {
            Keep(latest, "it has the latest writes, whatever its date");
        }

        foreach (StoredPoint point in own.Where(static point => point.IsBaseOfSteps))
        {
            Keep(point, "the oldest archived steps need it");
        }

        StoredPoint[] good = Array.FindAll(own, static point => !point.IsCorrupt);
        if (!policy.HasPoints)
        {
            foreach (StoredPoint point in good.TakeLast(policy.Keep))
            {
                Keep(point, $"it is among the newest {policy.Keep}");
            }

            return;
        }

        KeepRecent(own, newest.Time, "");
        foreach (StoredPoint point in good.Where(static point => point.BaseName is null).DistinctBy(DayOf)
            .TakeLast(policy.Keep))
        {
            Keep(point, "it is the first of its day that can be restored alone");
        }

        // A clock that jumps ahead looks like a long pause, and must not make all points old at once.
        foreach ((StoredPoint before, StoredPoint after) in own.Zip(own.Skip(1)))
        {
            if (after.Time - before.Time > Day && newest.Time - after.Time < Day)
            {
                KeepRecent(own, before.Time, " before a pause");
            }
        }
    }

    /// <summary>It keeps the first point of an hour, not the last, so that what was kept stays kept.</summary>
    private void KeepRecent(StoredPoint[] own, DateTimeOffset end, string ofWhich)
    {
        StoredPoint[] earlier = Array.FindAll(own, point => point.Time <= end);
        foreach (StoredPoint point in earlier.Where(point => end - point.Time < AllPointsAge))
        {
            Keep(point, $"it is of the last 4 hours{ofWhich}");
        }

        foreach (StoredPoint point in earlier.DistinctBy(HourOf).Where(point => end - point.Time < Day))
        {
            Keep(point, $"it is the first of its hour in the last day{ofWhich}");
        }
    }

    private void KeepBases(IReadOnlyList<StoredPoint> points)
    {
        foreach (StoredPoint point in points)
        {
            if (point.BaseName is { } name && _reasons.ContainsKey(point.Name))
            {
                _reasons.TryAdd(name, $"it is the base of {point.Name}");
            }
        }
    }
}
