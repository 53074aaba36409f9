namespace Kv.Client.Admin;

/// <summary>The recovery of one region, and the data that it may lose.</summary>
/// <param name="RegionId">The region's id.</param>
/// <param name="StoreId">The store whose replica becomes the only voter.</param>
/// <param name="StoreAddress">That store's client address.</param>
/// <param name="StartKey">The first internal key of the recovered range.</param>
/// <param name="EndKey">The internal end key of the recovered range, exclusive.</param>
/// <param name="LastIndex">The last entry in the replica's log; later entries are lost.</param>
/// <param name="LostVoters">The number of voters that are corrupt or on lost stores.</param>
/// <param name="Voters">The number of voters that the region had.</param>
internal sealed record UnsafeRecoveryStep(
    ulong RegionId, ulong StoreId, string StoreAddress, ReadOnlyMemory<byte> StartKey, ReadOnlyMemory<byte> EndKey,
    ulong LastIndex, int LostVoters, int Voters)
{
    /// <summary>
    /// Gets whether the chosen replica is a stopped one (corrupt, incomplete or outdated), because no healthy replica
    /// is left.
    /// </summary>
    public bool IsStoppedCopy { get; init; }
}
