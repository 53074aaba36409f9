using System.Globalization;
using Kv.Protocol.V1;

namespace Kv.Client.Health;

/// <summary>Says how much is left of each repair. Only placement knows that.</summary>
internal static class RepairFindings
{
    public static Finding[] Of(IEnumerable<StoreStatus> stores) =>
    [
        .. stores.Where(static store => store.Repair is { PeersLeft: > 0 }).Select(static store => new Finding(
            Severity.Info, "repair", Describe(store.Store.Id, store.Repair), $"kvctl explain store {store.Store.Id}",
            store.Store.Id)),
    ];

    private static string Describe(ulong store, StoreDrain repair)
    {
        string peers = repair.PeersLeft == 1 ? "1 replica" : $"{repair.PeersLeft} replicas";
        string left = string.Create(
            CultureInfo.InvariantCulture,
            $"the repair of store {store} has {peers} with {Math.Ceiling(repair.BytesLeft / 1048576.0)} MiB left");
        ulong seconds = (repair.MsLeft / 1_000) + 1;
        return repair switch
        {
            { Blocked.Length: > 0 } => $"{left}, and is blocked: {repair.Blocked}",
            { MsLeft: 0 } => left,
            _ when seconds < 120 => $"{left}, about {seconds} s",
            _ => $"{left}, about {seconds / 60} min",
        };
    }
}
