namespace Kv.Client;

/// <summary>A region as placement knows it, which may be slightly out of date.</summary>
public sealed record KvRegionInfo
{
    /// <summary>Gets the region's id.</summary>
    public required ulong Id { get; init; }

    /// <summary>Gets the region's first key; empty = no lower bound.</summary>
    public required ReadOnlyMemory<byte> StartKey { get; init; }

    /// <summary>Gets the region's end key, exclusive; empty = no upper bound.</summary>
    public required ReadOnlyMemory<byte> EndKey { get; init; }

    /// <summary>Gets the membership version, which increases with every change of the region's replicas.</summary>
    public required ulong ConfVersion { get; init; }

    /// <summary>Gets the range version, which increases with every split and merge.</summary>
    public required ulong Version { get; init; }

    /// <summary>Gets the id of the leader's store; 0 if unknown.</summary>
    public required ulong LeaderStoreId { get; init; }

    /// <summary>Gets the leader's raft term; 0 if unknown.</summary>
    public required ulong Term { get; init; }

    /// <summary>Gets the ids of the stores that hold a replica.</summary>
    public required IReadOnlyList<ulong> StoreIds { get; init; }
}
