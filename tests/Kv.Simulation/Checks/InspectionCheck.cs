// Owns the check of what 'kvctl debug' says of a stopped store's directory. It has to foretell the verdict of the start
// that follows, and to find nothing in a directory that only kills and power cuts have met.
using Kv.Base;
using Kv.Store;
using Kv.Store.Offline;

namespace Kv.Simulation.Checks;

internal static class InspectionCheck
{
    /// <summary>Null = the inspection was right.</summary>
    /// <param name="before">What was read just before the start.</param>
    /// <param name="started">Before its first turn.</param>
    /// <param name="wasHarmed">Whether the directory was ever corrupted, or replaced by an older copy.</param>
    public static string? WhyWrong(OfflineStore before, LocalStore started, bool wasHarmed)
    {
        if (!wasHarmed && FindingOf(before) is { } finding)
        {
            return $"nothing has harmed the directory, and an inspection finds that {finding}";
        }

        var self = new StoreId(before.Identity.StoreId);
        HashSet<RegionId> running = [.. started.Regions().Select(static region => region.Id)];

        // The start finishes the install of a snapshot, which changes the peer.
        return before.Peers.Where(peer => !peer.IsInstalling && peer.Region.PeerOn(self) is not null)
            .Where(peer => running.Contains(peer.Region.Id) != IsTrusted(before, peer))
            .Select(peer => $"the start and the inspection disagree on whether this peer may run: {peer}")
            .FirstOrDefault();
    }

    private static bool IsTrusted(OfflineStore store, OfflinePeer peer) =>
        store is { Apart: null, Refusal: null } && peer is { Life: "live", Doubt: null };

    private static string? FindingOf(OfflineStore store) =>
        store.UnknownRows > 0 ? $"{store.UnknownRows} rows are unknown"
        : store.UnknownGroups is [var group, ..] ? $"the log has the unknown region {group}"
        : store.Apart ?? store.Refusal
            ?? store.Peers.Select(static peer => peer.Doubt ?? peer.Quarantine).OfType<string>().FirstOrDefault();
}
