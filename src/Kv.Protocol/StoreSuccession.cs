using Kv.Protocol.V1;

namespace Kv.Protocol;

/// <summary>How to recognize, without placement, a store whose address an empty or a newer store has taken.</summary>
public static class StoreSuccession
{
    /// <summary>An empty store begins its rejections with this.</summary>
    public const string NoCluster = "this store belongs to no cluster yet";

    public static bool Replaces(this StoreInfo store, StoreInfo other) =>
        store.Id > other.Id && store.HasAddressOf(other);

    /// <summary>Of two such stores at most one runs. That is the older one if its directory has come back.</summary>
    public static bool HasAddressOf(this StoreInfo store, StoreInfo other) =>
        store.Id != other.Id && store.PeerAddress.Length > 0
        && store.PeerAddress.Equals(other.PeerAddress, StringComparison.OrdinalIgnoreCase);

    public static bool IsFromEmptyStore(string? failure) =>
        failure?.Contains(NoCluster, StringComparison.Ordinal) == true;
}
