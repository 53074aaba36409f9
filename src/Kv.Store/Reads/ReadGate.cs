// Owns what threads outside the raft loop may know of a peer (Read law). The raft loop replaces the gate before
// anything that ends it becomes visible; readers look at it before and after they take their view of the engine.
using Kv.Base;

namespace Kv.Store.Reads;

/// <summary>
/// An immutable statement: "in this term this peer leads, has applied an entry of the term, and its lease runs until".
/// </summary>
internal sealed class ReadGate(Term term, ulong version, Instant leaseEnd)
{
    public Term Term { get; } = term;

    /// <summary>RegionEpoch.Version the statement is about.</summary>
    public ulong Version { get; } = version;

    /// <summary>End of the lease on the boot-time clock; past it the gate says nothing.</summary>
    public Instant LeaseEnd { get; } = leaseEnd;
}
