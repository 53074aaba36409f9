using Kv.Base;
using Kv.Engine.Log;
using Kv.Protocol.Raft.V1;
using Kv.Protocol.V1;

namespace Kv.Store.Lives;

/// <summary>
/// Says in every envelope which life speaks, and which frame of the raft log was durable by then (Life law). What an
/// envelope acknowledges was durable before it was made, so that whoever gets it also remembers the frame it rests on.
/// </summary>
internal sealed class StampedTransport(ITransport inner, ISharedLog log, ulong life) : ITransport
{
    public bool TrySend(StoreId to, Lane lane, StoreEnvelope envelope)
    {
        envelope.Life = life;
        envelope.Frame = log.LastFrame;
        return inner.TrySend(to, lane, envelope);
    }

    public void SetStore(StoreInfo store) => inner.SetStore(store);

    public bool IsLossy(StoreId store) => inner.IsLossy(store);

    public bool HasStopped(StoreId store) => inner.HasStopped(store);

    public long UnsentAppendBytes(StoreId store) => inner.UnsentAppendBytes(store);
}
