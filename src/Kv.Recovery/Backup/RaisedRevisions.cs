using Kv.Client.Admin;

namespace Kv.Ctl.Backup;

/// <summary>
/// Raises the revisions of a cluster that takes another's place. Revisions never return, so that locks of before are
/// worth nothing (Revision law).
/// </summary>
internal static class RaisedRevisions
{
    /// <summary>Behind what any region of the other cluster may have reached since.</summary>
    private const ulong Room = 1UL << 32;

    /// <summary>During a switchover, the writers wait for all regions.</summary>
    private const int AtOnceMax = 16;

    /// <summary>
    /// Above every revision that the other cluster has given or may still give, and above earlier choices.
    /// </summary>
    public static ulong Choose(DateTimeOffset now, ulong highestKnown) =>
        Math.Max((ulong)now.ToUnixTimeSeconds() << 32, highestKnown + Room);

    /// <summary>Whether the cluster with the first revision was the last of the two to take another's place.</summary>
    public static bool IsRaisedLater(ulong revision, ulong other) => revision / Room > other / Room;

    /// <summary>A region that was split off meanwhile has its own turn.</summary>
    public static async Task RaiseAsync(KvAdmin admin, ulong revision, CancellationToken cancellationToken)
    {
        var raised = new HashSet<ulong>();
        while (true)
        {
            ulong[] left =
            [
                .. (await admin.RegionsAsync(cancellationToken)).Where(static region => !region.System)
                    .Select(static region => region.Region.Id).Where(raised.Add),
            ];
            if (left.Length == 0)
            {
                return;
            }

            await Parallel.ForEachAsync(
                left,
                new ParallelOptions { MaxDegreeOfParallelism = AtOnceMax, CancellationToken = cancellationToken },
                async (region, token) => await admin.RaiseRevisionAsync(region, revision, token));
        }
    }
}
