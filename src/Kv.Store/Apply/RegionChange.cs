// Owns what the apply loop tells the raft loop of an entry that changed its region itself. By the time it is told, the
// change is durable in the engine (Truth law).
using Kv.Base;
using Kv.Protocol;
using Kv.Raft;
using Kv.Store.Meta;

namespace Kv.Store.Apply;

/// <summary>What has become of a region on this store.</summary>
internal abstract record RegionChange
{
    /// <summary>The region from now on; the one before when the change was refused.</summary>
    public required RegionDescriptor Region { get; init; }

    /// <summary>The region as it was until then.</summary>
    public required RegionDescriptor Before { get; init; }

    /// <summary>Why nothing was changed; null when something was.</summary>
    public string? Refusal { get; init; }
}

internal sealed record RefusedChange : RegionChange;

internal sealed record SplitChange : RegionChange
{
    /// <summary>The regions that the split made, with a peer here each, by rising start.</summary>
    public required IReadOnlyList<BornPeer> Born { get; init; }

    /// <summary>Where the split region was led: the new ones are first led there as well (Split law).</summary>
    public required StoreId BornLeader { get; init; }
}

/// <summary>A step of a merge.</summary>
internal sealed record MergeChange : RegionChange
{
    /// <summary>The region's part in a merge from now on; null = the merge is over.</summary>
    public required MergeState? Merge { get; init; }

    /// <summary>
    /// The neighbour that the region took over, and whose peer here has ended; null = there was none.
    /// </summary>
    public RegionHandle? Absorbed { get; init; }

    /// <summary>Of the region that has absorbed another.</summary>
    public ulong RevisionBefore { get; init; }
}

/// <summary>A change of membership, which the core takes over now.</summary>
internal sealed record MembershipChange : RegionChange
{
    public required ConfChange Change { get; init; }
}

/// <summary>
/// The entry behind what was applied removes this peer, which waits for its leader's leave to go.
/// </summary>
internal sealed record LeavingChange : RegionChange
{
    public required ConfChange Change { get; init; }
}

/// <summary>The peer has become the region's only voter, or was asked to: it begins anew.</summary>
internal sealed record RecoveryChange : RegionChange;

/// <summary>Nothing has changed: the region's peers are compared as of this entry (Compare law).</summary>
internal sealed record ComparisonChange : RegionChange;

/// <summary>This store has no peer of the region any more, and nothing of its data.</summary>
internal sealed record GoneChange : RegionChange;

internal sealed record BornPeer(PeerRecord Record, RegionApplier Applier);
