// Owns what holds for every call whatever its service: how a failure is told, and that streams end when the process
// stops. A handler fails a call by throwing RpcException; any other exception is a defect, which the log tells and the
// client does not.
using Google.Protobuf;
using Grpc.Core;
using Kv.Server.Routing;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Ports;

internal sealed class CallBinder(
    ServerServiceDefinition.Builder target, ILogger log, CancellationToken stopping) : ServiceBinderBase
{
    /// <summary>Whether each message of a stream is admitted before the handler reads it.</summary>
    public bool AdmitsMessages { get; init; }

    public override void AddMethod<TRequest, TResponse>(
        Method<TRequest, TResponse> method, UnaryServerMethod<TRequest, TResponse>? handler) =>
        target.AddMethod(Checked(method), async (request, context) =>
        {
            try
            {
                return await handler!(request, context);
            }
            catch (Exception e) when (!context.CancellationToken.IsCancellationRequested)
            {
                throw ToStatus(e, context);
            }
        });

    public override void AddMethod<TRequest, TResponse>(
        Method<TRequest, TResponse> method, ClientStreamingServerMethod<TRequest, TResponse>? handler) =>
        target.AddMethod(Checked(method), async (requests, context) =>
        {
            using var stream = new StreamContext(context, stopping);
            try
            {
                return await handler!(ReaderOf(requests, stream), stream);
            }
            catch (Exception e) when (!context.CancellationToken.IsCancellationRequested)
            {
                throw ToStatus(e, context);
            }
        });

    public override void AddMethod<TRequest, TResponse>(
        Method<TRequest, TResponse> method, ServerStreamingServerMethod<TRequest, TResponse>? handler) =>
        target.AddMethod(Checked(method), async (request, responses, context) =>
        {
            using var stream = new StreamContext(context, stopping);
            try
            {
                await handler!(request, responses, stream);

                // Some take the end of their token for the end of their work.
                stopping.ThrowIfCancellationRequested();
            }
            catch (Exception e) when (!context.CancellationToken.IsCancellationRequested)
            {
                throw ToStatus(e, context);
            }
        });

    public override void AddMethod<TRequest, TResponse>(
        Method<TRequest, TResponse> method, DuplexStreamingServerMethod<TRequest, TResponse>? handler) =>
        target.AddMethod(Checked(method), async (requests, responses, context) =>
        {
            using var stream = new StreamContext(context, stopping);
            try
            {
                await handler!(ReaderOf(requests, stream), responses, stream);
            }
            catch (Exception e) when (!context.CancellationToken.IsCancellationRequested)
            {
                throw ToStatus(e, context);
            }
        });

    private StreamReader<T> ReaderOf<T>(IAsyncStreamReader<T> requests, StreamContext stream) =>
        new(requests, stream, AdmitsMessages);

    /// <summary>The method with requests that name what is wrong with them.</summary>
    private static Method<TRequest, TResponse> Checked<TRequest, TResponse>(Method<TRequest, TResponse> method)
        where TRequest : class
        where TResponse : class
    {
        Marshaller<TRequest> inner = method.RequestMarshaller;
        TRequest Read(DeserializationContext context)
        {
            try
            {
                return inner.ContextualDeserializer(context);
            }
            catch (InvalidProtocolBufferException e)
            {
                throw new RpcException(new Status(StatusCode.Internal, "a message is not a valid protocol buffer", e));
            }
        }

        return new Method<TRequest, TResponse>(
            method.Type,
            method.ServiceName,
            method.Name,
            new Marshaller<TRequest>(inner.ContextualSerializer, Read),
            method.ResponseMarshaller);
    }

    private RpcException ToStatus(Exception failure, ServerCallContext context)
    {
        switch (failure)
        {
            case GatewayException classified:
                return ToStatus(classified.ToRpc(), context);
            case RpcException rpc:
                SendEmpty(rpc.Trailers, context.GetHttpContext());
                string text = StatusText.Cut(rpc.Status.Detail);
                return ReferenceEquals(text, rpc.Status.Detail)
                    ? rpc : new RpcException(new Status(rpc.StatusCode, text), rpc.Trailers);
            case OperationCanceledException when stopping.IsCancellationRequested:
                return new RpcException(new Status(StatusCode.Unavailable, Protocol.NotReadyReasons.Stopping));
            case OperationCanceledException:
                return new RpcException(new Status(StatusCode.Cancelled, "the call was cancelled"));
            case InvalidDataException or IOException:
                return new RpcException(new Status(StatusCode.Internal, "a message is malformed"));
            default:
                PortLog.HandlerFailed(log, context.Method, failure);
                return new RpcException(
                    new Status(StatusCode.Unknown, "the handler failed; the server's log says why"));
        }
    }
    /// <summary>
    /// Grpc.AspNetCore leaves out metadata with an empty text, which may say something all the same: nobody is known.
    /// </summary>
    private static void SendEmpty(Metadata trailers, HttpContext http)
    {
        foreach (Metadata.Entry entry in trailers)
        {
            if (!entry.IsBinary && entry.Value.Length == 0)
            {
                IHeaderDictionary place = http.Response.HasStarted
                    ? http.Features.GetRequiredFeature<IHttpResponseTrailersFeature>().Trailers : http.Response.Headers;
                place[entry.Key] = "";
            }
        }
    }
}
