using Kv.Base;
using Kv.Protocol.V1;

namespace Kv.Placement.Balance;

/// <summary>A decision about a region's peers, and why.</summary>
/// <param name="Region">The region.</param>
/// <param name="To">The store that gets a peer; none = no store does.</param>
/// <param name="From">The store whose peer is removed after the new one has been added; none = no peer is.</param>
/// <param name="Why">For people.</param>
public sealed record PeerMove(RegionId Region, StoreId To, StoreId From, Why Why)
{
    /// <summary>How the peer on <see cref="To"/> is made.</summary>
    public PeerChangeKind Adds { get; init; } = PeerChangeKind.AddVoter;

    /// <summary>Moves of the same region that follow in the same operator.</summary>
    public IReadOnlyList<PeerMove> Further { get; init; } = [];

    public string Reason => Why.ToString();

    /// <summary>In the order in which they are to be made.</summary>
    public IReadOnlyList<PeerChange> Changes()
    {
        var changes = new List<PeerChange>();
        if (!To.IsNone)
        {
            changes.Add(new PeerChange { Kind = Adds, StoreId = To.Value });
        }

        if (!From.IsNone)
        {
            changes.Add(new PeerChange { Kind = PeerChangeKind.Remove, StoreId = From.Value });
        }

        changes.AddRange(Further.SelectMany(static move => move.Changes()));
        return changes;
    }
}
