// Owns the response to a step that bypassed the key queue. Requests that queued meanwhile are always woken.
using Kv.Protocol.Commands;
using Kv.Protocol.V1;

namespace Kv.Store.Transactions;

/// <summary>A Settle or Conclude that is admitted at once: no request of its region waits for a key.</summary>
/// <param name="transaction">Whose intents it resolves.</param>
/// <param name="region">Names it in <see cref="RegionHandle.Settling"/> until the response.</param>
/// <param name="sink">Gets the response.</param>
/// <param name="released">Is called if requests have begun to wait meanwhile.</param>
internal sealed class UnqueuedSettle(
    TransactionIdentity? transaction, RegionHandle region, IResponseSink sink, Action<RegionHandle> released)
    : IResponseSink
{
    public TransactionIdentity? Transaction => transaction;

    public IResponseSink Caller => sink.Caller;

    public RequestTimes? Times => sink.Times;

    public RequestMemory? Memory => sink.Memory;

    public void OnResponse(Response response)
    {
        // A full fence: either the queue sees the released keys, or this thread sees that the queue waits.
        region.EndSettling(this);
        if (region.IsContended)
        {
            released(region);
        }

        sink.OnResponse(response);
    }
}
