using Kv.Protocol.V1;
using Kv.Server.Admission;
using Kv.Store.Requests;

namespace Kv.Server.Client;

/// <summary>Waits for the one response of one request; continuations never run on a store's loop.</summary>
/// <param name="call">Takes over the memory of the response; null = it is small.</param>
internal sealed class ResponseWait(PortCall? call = null) : IResponseSink
{
    private readonly TaskCompletionSource<Response> _source = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public Task<Response> Response => _source.Task;

    public void OnResponse(Response response)
    {
        call?.Keep(response);
        _source.TrySetResult(response);
    }
}
