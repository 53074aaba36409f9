namespace Kv.Rpc.Client;

/// <summary>
/// An open call with many requests and many responses. One writer and one reader may work side by side. Every failure
/// is an <see cref="Grpc.Core.RpcException"/>. Dispose ends the call.
/// </summary>
public interface IDuplexCall<in TRequest, TResponse> : IDisposable
    where TResponse : class
{
    /// <summary>Waits until the server has taken the call.</summary>
    ValueTask OpenAsync();

    /// <summary>Completes when the connection has taken the request. The message may be used again then.</summary>
    ValueTask WriteAsync(TRequest request);

    /// <summary>The next response; null when the call has ended with OK.</summary>
    ValueTask<TResponse?> ReadAsync();
}
