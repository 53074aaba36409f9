using Kv.Base;

namespace Kv.Store.Reporting;

/// <summary>How well the regions of this store are replicated.</summary>
/// <param name="UnderReplicatedCount">Regions led here whose voter is lost, unreachable or needs a snapshot.</param>
/// <param name="WithoutQuorumCount">Peers here that hear no quorum of their region.</param>
/// <param name="LeaderChangeCount">How often a peer here has become leader since the start.</param>
/// <param name="LagEntries">For each other store, the committed entries of regions led here that it lacks.</param>
public sealed record ReplicationNumbers(
    int UnderReplicatedCount, int WithoutQuorumCount, long LeaderChangeCount,
    IReadOnlyDictionary<StoreId, long> LagEntries);
