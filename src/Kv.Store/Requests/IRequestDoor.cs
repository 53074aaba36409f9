using Kv.Protocol.V1;

namespace Kv.Store.Requests;

/// <summary>
/// Where requests enter a store. Safe from any thread, never blocks, never throws on anything a client can send. Keys
/// in requests and responses are the caller's own (Key law).
/// </summary>
public interface IRequestDoor
{
    /// <summary>
    /// Takes one request and answers it through <paramref name="sink"/> exactly once: maybe before this call returns
    /// (reads under lease), maybe later from one of the store's loops. The request must not be changed afterwards.
    /// </summary>
    void Submit(Request request, IResponseSink sink);
}

/// <summary>
/// Takes responses. Called from any thread, so it must be quick and must not throw; it hands over, it does not wait.
/// </summary>
public interface IResponseSink
{
    /// <summary>The same object for all requests of one stream.</summary>
    IResponseSink Caller => this;

    /// <summary>Where the store notes the request's progress; null = nobody measures it.</summary>
    RequestTimes? Times => null;

    /// <summary>Where the store reserves the response before it builds it; null = the store's own request.</summary>
    RequestMemory? Memory => null;

    void OnResponse(Response response);
}
