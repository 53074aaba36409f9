using Kv.Base;
using Kv.Protocol.V1;

namespace Kv.Placement;

/// <summary>
/// The driver's replicated state. The server binds it to the system region; tests to a list. Keys are names inside the
/// system region, without its prefix byte.
/// </summary>
public interface IPlacementState
{
    /// <summary>
    /// Reads everything, at a moment after the current leadership began. Null = it cannot be read now: ask again later.
    /// <paramref name="done"/> may be called from any thread, once.
    /// </summary>
    void Load(Action<IReadOnlyList<(byte[] Key, byte[] Value)>?> done);

    /// <summary>
    /// Writes the mutations together, only if this store leads the system region in <paramref name="term"/>. True =
    /// committed; false = not, or not known. <paramref name="done"/> may be called from any thread, once.
    /// </summary>
    void Propose(IReadOnlyList<Mutation> mutations, ulong term, Action<bool> done);

    /// <summary>
    /// Whether unsafe recovery went on without the store, as far as this one has heard. From any thread.
    /// </summary>
    bool IsLost(StoreId store);

    /// <summary>How often an unsafe recovery has recovered the system region. From any thread.</summary>
    ulong RecoveryCount => 0;

    /// <summary>What this store knows of its cluster, for a system region that was re-created empty.</summary>
    PlacementSeed? SeedAfterLoss => null;

    /// <summary>The protocol version in force, as this store knows it. From any thread.</summary>
    uint ProtocolInForce { get; }

    /// <summary>
    /// The version is recorded to be in force: this store uses it and tells the others. A lower one than is known
    /// changes nothing. From any thread.
    /// </summary>
    void RaiseProtocol(uint version);

    /// <summary>The access policy of this store, which spreads it. Setting an older one changes nothing.</summary>
    AccessPolicy Policy { get; set; }
}
