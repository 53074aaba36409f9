using System.IO.Pipelines;
using Grpc.Core;
using Kv.Server.Admission;
using Kv.Server.Routing;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Kv.Server.Ports;

/// <summary>
/// What a handler of a stream knows about its call: Grpc.AspNetCore's context, whose token is also cancelled when the
/// process stops.
/// </summary>
internal sealed class StreamContext(ServerCallContext inner, CancellationToken stopping)
    : ServerCallContext, IDisposable
{
    private readonly CancellationTokenSource _ended =
        CancellationTokenSource.CreateLinkedTokenSource(inner.CancellationToken, stopping);

    public HttpContext Http => inner.GetHttpContext();

    /// <summary>The bytes of the requests.</summary>
    public PipeReader Body => inner.GetHttpContext().Request.BodyReader;

    public MessageGate Gate => Http.Features.GetRequiredFeature<MessageGate>();

    protected override string MethodCore => inner.Method;

    protected override string HostCore => inner.Host;

    protected override string PeerCore => inner.Peer;

    protected override DateTime DeadlineCore => inner.Deadline;

    protected override Metadata RequestHeadersCore => inner.RequestHeaders;

    protected override CancellationToken CancellationTokenCore => _ended.Token;

    protected override Metadata ResponseTrailersCore => inner.ResponseTrailers;

    protected override Status StatusCore
    {
        get => inner.Status;
        set => inner.Status = value;
    }

    protected override WriteOptions? WriteOptionsCore
    {
        get => inner.WriteOptions;
        set => inner.WriteOptions = value;
    }

    protected override AuthContext AuthContextCore => inner.AuthContext;

    protected override IDictionary<object, object> UserStateCore => inner.UserState;

    /// <summary>
    /// Resets the call: nothing that waits for the client is sent any more. For a client that does not read. Any thread
    /// may call it.
    /// </summary>
    public void Abort() => inner.GetHttpContext().Abort();

    /// <summary>Reserves the next message in the place of the one before, or ends the call.</summary>
    public async ValueTask AdmitNextAsync(CancellationToken cancellationToken)
    {
        var call = PortCall.Of(Http);
        call.SetRequest(0);
        GatewayException.ThrowIf(await Gate.AdmitAsync(call, Body, cancellationToken));
    }

    public void Dispose() => _ended.Dispose();

    protected override Task WriteResponseHeadersAsyncCore(Metadata responseHeaders) =>
        inner.WriteResponseHeadersAsync(responseHeaders);

    protected override ContextPropagationToken CreatePropagationTokenCore(ContextPropagationOptions? options) =>
        inner.CreatePropagationToken(options);
}

/// <summary>The requests of a stream, read until its end or the process's.</summary>
internal sealed class StreamReader<T>(IAsyncStreamReader<T> inner, StreamContext stream, bool admits)
    : IAsyncStreamReader<T>
{
    public T Current => inner.Current;

    /// <summary>A token other than the call's ends the read alone.</summary>
    public Task<bool> MoveNext(CancellationToken cancellationToken)
    {
        cancellationToken = cancellationToken.CanBeCanceled ? cancellationToken : stream.CancellationToken;
        return admits ? AdmitAndMoveAsync(cancellationToken) : inner.MoveNext(cancellationToken);
    }

    private async Task<bool> AdmitAndMoveAsync(CancellationToken cancellationToken)
    {
        await stream.AdmitNextAsync(cancellationToken);
        return await inner.MoveNext(cancellationToken);
    }
}
