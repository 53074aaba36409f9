// Owns the traces of one life of a store. Some writes are traced, and the moments that their spans would show have to
// be in order.
using Kv.Base;
using Kv.Protocol.Raft.V1;
using Kv.Protocol.V1;
using Kv.Store.Timing;

namespace Kv.Simulation.Checks;

internal sealed class TraceCheck(StoreId store, TimeProvider clock, Action<string> problem)
{
    private const int TracedEvery = 16;
    private const string TraceParent = "00-0123456789abcdef0123456789abcdef-0123456789abcdef-01";

    private int _writeCount;

    /// <summary>Null = the request is not traced.</summary>
    public RequestTimes? Begin(Request request, out Action<Response>? checkResponse)
    {
        bool isTraced = request.Write is not null && ++_writeCount % TracedEvery == 0;
        RequestTimes? times = isTraced ? new() { TraceParent = TraceParent } : null;
        checkResponse = times is null ? null : response => OnResponse(times, response);
        return times;
    }

    private void OnResponse(RequestTimes times, Response response)
    {
        if (response.Write is null || times.Entry is not { } entry)
        {
            return;
        }

        Require(entry.Proposed <= entry.Committed, "an entry was committed before it was proposed");
        Require(entry.Committed <= Instant.Now(clock), "a write has ended before its commit");
        Require(
            entry.Acknowledged.All(follower => follower.Store != store && follower.At >= entry.Proposed)
                && entry.Acknowledged.CountBy(static follower => follower.Store).All(static one => one.Value == 1),
            "its acknowledgements are not those of different followers");
    }

    /// <summary>A follower reports its span.</summary>
    public void OnAppended(EntryTrace trace, Instant received)
    {
        Require(trace.Traceparent == TraceParent, $"a follower continues the trace '{trace.Traceparent}'");
        Require(received <= Instant.Now(clock), "a follower's span ends before it begins");
    }

    private void Require(bool holds, string otherwise)
    {
        if (!holds)
        {
            problem($"in a trace of store {store}, {otherwise}");
        }
    }
}
