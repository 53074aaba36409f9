using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Placement.Cluster;

/// <summary>
/// Whether a store's disk stutters, during an upgrade from before 0.7.0. Such stores neither judge that themselves nor
/// give others the times to compare with. So placement applies the stores' own rule to their reports.
/// </summary>
internal sealed class ReportedStutter
{
    private readonly LongestSyncs _syncs = new();
    private readonly SlowVerdict _verdict = new(SlownessCause.Disk, isSevere: true);

    /// <summary>Null = it does not stutter, or all stores judge themselves.</summary>
    public Slowness? Current => _verdict.Current;

    /// <summary>Called once per round, with the stores that are up.</summary>
    public static void Judge(StoreEntry[] stores)
    {
        foreach (StoreEntry store in stores)
        {
            store.Stutter._syncs.EndSecond();
        }

        StoreEntry[] compared = Array.Exists(stores, static store => store.IsBefore070)
            ? [.. stores.OrderBy(static store => store.Stutter._syncs.Mean)]
            : [];
        foreach (StoreEntry store in stores)
        {
            long[] others = [.. compared.Where(one => one != store).Select(static one => one.Stutter._syncs.Mean)];
            store.Stutter._verdict.Judge(store.Stutter._syncs.Mean, SlownessRule.UsualSyncTime(others));
        }
    }

    public void Add(uint longestSyncMs) => _syncs.Add(longestSyncMs * 1_000L);
}
