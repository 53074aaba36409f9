using Google.Protobuf;
using Grpc.Core;

namespace Kv.Rpc.Client;

/// <summary>
/// An open call with many requests and many responses. One writer and one reader may work side by side. Every failure
/// is an <see cref="RpcException"/>. Dispose ends the call; one that has not ended by itself is cancelled, on the
/// server too.
/// </summary>
public sealed class GrpcDuplexCall<TRequest, TResponse> : IDuplexCall<TRequest, TResponse>
    where TRequest : class, IMessage<TRequest>
    where TResponse : class, IMessage<TResponse>
{
    private readonly AsyncDuplexStreamingCall<TRequest, TResponse> _call;
    private readonly Func<RpcException, RpcException> _describe;

    internal GrpcDuplexCall(
        AsyncDuplexStreamingCall<TRequest, TResponse> call, Func<RpcException, RpcException> describe) =>
        (_call, _describe) = (call, describe);

    /// <summary>Waits until the server has taken the call: until its headers have come, which it may send only with its
    /// first response.</summary>
    public async ValueTask OpenAsync()
    {
        try
        {
            await _call.ResponseHeadersAsync.ConfigureAwait(false);
        }
        catch (Exception e) when (IsOfTheCall(e))
        {
            throw Describe(e);
        }
    }

    /// <summary>Sends a request. Completes when the connection has taken it, which waits while the other side does not
    /// read. The message may be used again then.</summary>
    public async ValueTask WriteAsync(TRequest request)
    {
        try
        {
            await _call.RequestStream.WriteAsync(request).ConfigureAwait(false);
        }
        catch (Exception e) when (IsOfTheCall(e))
        {
            throw Describe(e);
        }
    }

    /// <summary>The next response; null when the call has ended with OK.</summary>
    public async ValueTask<TResponse?> ReadAsync()
    {
        try
        {
            return await _call.ResponseStream.MoveNext(CancellationToken.None).ConfigureAwait(false)
                ? _call.ResponseStream.Current
                : null;
        }
        catch (Exception e) when (IsOfTheCall(e))
        {
            throw Describe(e);
        }
    }

    /// <summary>Ends the requests; responses may still come.</summary>
    public async ValueTask CompleteRequestsAsync()
    {
        try
        {
            await _call.RequestStream.CompleteAsync().ConfigureAwait(false);
        }
        catch (Exception e) when (IsOfTheCall(e))
        {
            throw Describe(e);
        }
    }

    public void Dispose() => _call.Dispose();

    /// <summary>A call that has ended meanwhile is told by several exceptions.</summary>
    private static bool IsOfTheCall(Exception e) =>
        e is RpcException or ObjectDisposedException or OperationCanceledException or IOException
            or InvalidOperationException or HttpRequestException;

    private RpcException Describe(Exception e)
    {
        StatusCode code = e is IOException or HttpRequestException ? StatusCode.Unavailable : StatusCode.Cancelled;
        return _describe(e as RpcException ?? new RpcException(new Status(code, "the call has ended", e)));
    }
}
