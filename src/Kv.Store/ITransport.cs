using Kv.Base;
using Kv.Protocol.Raft.V1;
using Kv.Protocol.V1;

namespace Kv.Store;

/// <summary>
/// The network between stores. Messages may be lost, delayed, doubled and reordered between lanes; raft resends. Real:
/// one gRPC stream per pair, direction and lane (Wire law). Simulated: a seeded queue.
/// </summary>
public interface ITransport
{
    /// <summary>
    /// Sends or drops: false when the lane's bounded queue is full or the address is not known. Never waits. The
    /// envelope is the transport's from here on. Safe from any thread.
    /// </summary>
    bool TrySend(StoreId to, Lane lane, StoreEnvelope envelope);

    /// <summary>Tells where a store is. The newest incarnation wins; an older one is ignored.</summary>
    void SetStore(StoreInfo store);

    /// <summary>Whether the link to the store has lost many packets recently. Safe from any thread.</summary>
    bool IsLossy(StoreId store) => false;

    /// <summary>Whether the store has said that it stops on purpose, and is not back. Safe from any thread.</summary>
    bool HasStopped(StoreId store) => false;

    /// <summary>The bytes that wait in the store's append lane. Safe from any thread.</summary>
    long UnsentAppendBytes(StoreId store) => 0;
}

/// <summary>
/// Where a transport delivers. Called from any thread; a false answer means dropped (a bound was reached).
/// </summary>
public interface IEnvelopeReceiver
{
    bool OnEnvelope(StoreId from, Incarnation incarnation, StoreEnvelope envelope);

    /// <summary>An envelope, or a part of one, has arrived on the store's append lane (Link law).</summary>
    void OnAppendBytes(StoreId from)
    {
    }

    /// <summary>A store of this cluster has called, and was not admitted. A lost one is told so (Lost law).</summary>
    void OnCallRejected(StoreInfo caller)
    {
    }

    /// <summary>What is remembered here of another store's last life (Life law); null = nothing.</summary>
    StoreMark? Remembered(StoreId store) => null;
}
