namespace Kv.Recovery.Backup;

/// <summary>Tells from the restore points of a pair of sites which of them was the primary at a time.</summary>
internal static class SitePoints
{
    /// <summary>The cluster that served at the time; null = the points are of clusters that are no pair.</summary>
    /// <param name="points">At least one.</param>
    /// <param name="own">A cluster that has points, and whose pair is meant; null = that of all points.</param>
    /// <param name="time">The latest moment that is wanted.</param>
    public static ulong? FindPrimaryAt(IReadOnlyList<PointCandidate> points, ulong? own, DateTimeOffset time)
    {
        HashSet<ulong> pair = PairOf(points, own ?? points[0].ClusterId);
        PointCandidate[] ofPair = [.. points.Where(point => pair.Contains(point.ClusterId))];
        if (own is null && ofPair.Length < points.Count)
        {
            return null;
        }

        // The backups of a former primary may go on, with its old term and its old data.
        PointCandidate[] earlier = [.. ofPair.Where(point => point.Time <= time)];
        if (earlier.Length == 0)
        {
            // Its oldest point is the one that the error has to name.
            return ofPair.MinBy(static point => point.Time)?.ClusterId ?? own;
        }

        ulong term = earlier.Max(static point => point.Term);
        ulong[] primaries = [.. earlier.Where(point => point.Term == term).Select(point => point.ClusterId).Distinct()];
        return primaries is [var only] ? only : own;
    }

    private static HashSet<ulong> PairOf(IReadOnlyList<PointCandidate> points, ulong cluster)
    {
        HashSet<ulong> pair = [cluster];
        for (int before = 0; before < pair.Count;)
        {
            before = pair.Count;
            foreach (PointCandidate point in points)
            {
                if (pair.Contains(point.ClusterId) || pair.Overlaps(point.Partners))
                {
                    pair.UnionWith([point.ClusterId, .. point.Partners]);
                }
            }
        }

        return pair;
    }
}
