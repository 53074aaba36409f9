using Kv.Placement.Balance;
using Kv.Placement.Cluster;
using Kv.Protocol.V1;

namespace Kv.Placement.Administration;

/// <summary>Explains why flow control slows the writers of a store's regions.</summary>
internal static class WritePressureReasons
{
    /// <summary>Null = the store's engine keeps up, or the store has not reported.</summary>
    public static CurrentReason? Of(StoreEntry store)
    {
        if (store.Load?.WritePressure is not { PerMille: > 0 } pressure)
        {
            return null;
        }

        return new CurrentReason(new Why(Reason.WritesSlowed)
        {
            Store = store.Id,
            Count = (pressure.PerMille + 9) / 10,
            Name = Describe(pressure.Cause),
        });
    }

    private static string Describe(WritePressureCause cause) => cause switch
    {
        WritePressureCause.Memtables => "full memtables wait for their flush",
        WritePressureCause.Level0 => "files of level 0 wait for a compaction",
        WritePressureCause.CompactionDebt => "its compaction debt is high",
        _ => "its engine is behind",
    };
}
