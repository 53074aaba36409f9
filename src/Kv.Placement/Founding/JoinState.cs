namespace Kv.Placement.Founding;

/// <summary>Whether a store joins or has joined a cluster, which keeps it out of every bootstrap.</summary>
internal sealed class JoinState(FoundingOptions options)
{
    public bool IsJoining { get; set; } = options.Joining;

    /// <summary>0 = it has joined none.</summary>
    public ulong ClusterId { get; set; } = options.JoinedClusterId;

    public ulong StoreId { get; set; } = options.JoinedStoreId;
}
