using Kv.Base;

namespace Kv.Store.Changes;

/// <summary>A voter that could take a leadership over.</summary>
/// <param name="Peer">The voter.</param>
/// <param name="Store">Its store.</param>
/// <param name="Match">How much of the leader's log it holds.</param>
internal readonly record struct Successor(PeerId Peer, StoreId Store, ulong Match)
{
    /// <summary>It is no voter once the joint configuration is left.</summary>
    public bool Leaves { get; init; }

    /// <summary>It was offered the leadership, and has not taken it.</summary>
    public bool HasDeclined { get; init; }

    /// <summary>Its store has not just shown that its log and its apply loop move.</summary>
    public bool IsStuck { get; init; }

    public bool IsFull { get; init; }
}
