using Kv.Client.Admin;

namespace Kv.Recovery.Backup;

/// <summary>
/// Raises the revisions of a cluster that takes another's place. Revisions never return, so that locks of before are
/// worth nothing (Revision law).
/// </summary>
internal static class RaisedRevisions
{
    /// <summary>Behind what any region of the other cluster may have reached since.</summary>
    private const ulong Room = 1UL << 32;

    /// <summary>
    /// The Unix time, in December 2035, from which seconds count less. At their full weight, revisions would pass 2^63
    /// in January 2038. Stores reject those, and clients may keep revisions in signed numbers.
    /// </summary>
    private const long SlowFromSeconds = (1L << 31) - (1L << 26);

    private const ulong SlowSecond = Room / 64;

    /// <summary>No clock gives more, which leaves room for 2^24 promotions. It is reached in 2138.</summary>
    private const ulong ByClockMax = (1UL << 63) - (Room << 24);

    /// <summary>During a switchover, the writers wait for all regions.</summary>
    private const int AtOnceMax = 16;

    /// <summary>
    /// Above every revision that the other cluster has given or may still give, and above earlier choices.
    /// </summary>
    public static ulong Choose(DateTimeOffset now, ulong highestKnown) => Math.Max(LowestAt(now), highestKnown + Room);

    /// <summary>The lowest term that a promotion at this time or later gets.</summary>
    public static ulong LowestTermAt(DateTimeOffset time) => LowestAt(time) / Room;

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

    private static ulong LowestAt(DateTimeOffset time)
    {
        long seconds = Math.Max(0, time.ToUnixTimeSeconds());
        long early = Math.Min(seconds, SlowFromSeconds);
        UInt128 revision = ((UInt128)early * Room) + ((UInt128)(seconds - early) * SlowSecond);
        return (ulong)UInt128.Min(revision, ByClockMax);
    }
}
