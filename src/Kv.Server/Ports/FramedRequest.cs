using System.Buffers.Binary;
using System.Globalization;
using System.IO.Pipelines;
using System.Net;
using System.Text;
using Grpc.Core;
using Kv.Rpc;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Kv.Server.Ports;

/// <summary>
/// A framed stream as the request that gRPC's handlers expect. Its bodies are the connection itself. The response never
/// counts as started, so the status ends up in its headers.
/// </summary>
internal sealed class FramedRequest : IRequestBodyPipeFeature, IHttpResponseBodyFeature, IHttpRequestLifetimeFeature
{
    private readonly ConnectionContext _connection;

    public FramedRequest(ConnectionContext connection, string path, IServiceProvider services)
    {
        _connection = connection;
        RequestAborted = connection.ConnectionClosed;
        var remote = (IPEndPoint)connection.RemoteEndPoint!;
        var features = new FeatureCollection(connection.Features);
        features.Set<IHttpRequestFeature>(
            new HttpRequestFeature { Protocol = HttpProtocol.Http2, Method = HttpMethods.Post, Path = path });
        features.Set<IHttpResponseFeature>(new HttpResponseFeature());
        features.Set<IHttpConnectionFeature>(
            new HttpConnectionFeature { RemoteIpAddress = remote.Address, RemotePort = remote.Port });
        features.Set<IRequestBodyPipeFeature>(this);
        features.Set<IHttpResponseBodyFeature>(this);
        features.Set<IHttpRequestLifetimeFeature>(this);
        Http = new DefaultHttpContext(features) { RequestServices = services };
        Http.Request.ContentType = "application/grpc";
    }

    public HttpContext Http { get; }

    public CancellationToken RequestAborted { get; set; }

    public PipeReader Reader => _connection.Transport.Input;

    public PipeWriter Writer => _connection.Transport.Output;

    public Stream Stream => Writer.AsStream(leaveOpen: true);

    /// <summary>After the handler has ended.</summary>
    public byte[] StatusMessage()
    {
        IHeaderDictionary headers = Http.Response.Headers;
        if (!byte.TryParse(headers.GrpcStatus, CultureInfo.InvariantCulture, out byte code))
        {
            code = (byte)StatusCode.Unknown;
        }

        byte[] text = Encoding.UTF8.GetBytes(Uri.UnescapeDataString(headers.GrpcMessage.ToString()));
        byte[] message = [Framing.StatusFlag, 0, 0, 0, 0, code, .. text];
        BinaryPrimitives.WriteInt32BigEndian(message.AsSpan(1), message.Length - Framing.PrefixBytes);
        return message;
    }

    public void Abort() => _connection.Abort();

    public Task StartAsync(CancellationToken cancellationToken = default) => Task.CompletedTask;

    public Task CompleteAsync() => Task.CompletedTask;

    public void DisableBuffering()
    {
        // Each message is flushed anyway.
    }

    public Task SendFileAsync(string path, long offset, long? count, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException();
}
