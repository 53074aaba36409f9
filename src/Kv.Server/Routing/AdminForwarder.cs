using Grpc.Core;
using Kv.Rpc.Client;
using Kv.Server.Client;
using Kv.Server.Ports;
using Microsoft.AspNetCore.Http;

namespace Kv.Server.Routing;

/// <summary>
/// Follows the redirects of an administrative call that has the header kv-forward. It repeats a call only when no store
/// has begun it.
/// </summary>
internal sealed class AdminForwarder(
    ServiceBinderBase inner, Func<HttpContext, Metadata> headersOf, GrpcChannelTls? tls) : ServiceBinderBase
{
    private const int PauseMs = 200;
    private const int RedirectsMax = 4;
    private const int AttemptsMax = 100;
    private const int ResponseBytesMax = 32 << 20;

    public override void AddMethod<TRequest, TResponse>(
        Method<TRequest, TResponse> method, UnaryServerMethod<TRequest, TResponse>? handler) =>
        inner.AddMethod(method, (TRequest request, ServerCallContext context) =>
            context.GetHttpContext().Request.Headers["kv-forward"] == "true"
                ? FollowAsync(method, handler!, request, context)
                : handler!(request, context));

    private static bool WasNotSent(Exception? cause) => cause is not null
        && (cause is TimeoutException or HttpRequestException { HttpRequestError: HttpRequestError.ConnectionError }
            || WasNotSent(cause.InnerException));

    private async Task<TResponse> FollowAsync<TRequest, TResponse>(
        Method<TRequest, TResponse> method, UnaryServerMethod<TRequest, TResponse> handler, TRequest request,
        ServerCallContext context)
        where TRequest : class
        where TResponse : class
    {
        string address = "";
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                if (address.Length == 0)
                {
                    return await handler(request, context);
                }

                using GrpcChannel channel = GrpcChannel.To(
                    address, new GrpcChannelOptions { Tls = tls, ReceiveMessageBytesMax = ResponseBytesMax });
                return await channel.Invoker.AsyncUnaryCall(
                    method, host: null,
                    new(headersOf(context.GetHttpContext()), context.Deadline, context.CancellationToken), request);
            }
            catch (RpcException e)
            {
                address = e.Trailers.GetValue(AdminService.LeaderTrailer)
                    ?? (WasNotSent(e.Status.DebugException) ? "" : throw Refusal.Of(e.StatusCode, e.Status.Detail));
                if (attempt == AttemptsMax)
                {
                    throw Refusal.Of(StatusCode.Unavailable, $"no store can serve the call: {e.Status.Detail}");
                }
            }

            await Task.Delay(address.Length == 0 || attempt > RedirectsMax ? PauseMs : 0, context.CancellationToken);
        }
    }
}
