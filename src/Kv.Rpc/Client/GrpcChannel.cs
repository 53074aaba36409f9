using Google.Protobuf;
using Grpc.Core;

namespace Kv.Rpc.Client;

/// <summary>
/// Calls one address, <c>http://</c> (HTTP/2 in the clear) or <c>https://</c>: a channel of Grpc.Net.Client with our
/// connection (<see cref="ChannelHandler"/>) and our words for what goes wrong on the way. Each has a connection of its
/// own, opened by the first call and again after it was lost. Every failure of a call is an <see cref="RpcException"/>,
/// the caller's own cancellation too. Safe for use by several threads.
/// </summary>
public sealed class GrpcChannel : IDisposable
{
    private readonly Grpc.Net.Client.GrpcChannel _channel;
    private readonly ChannelHandler _handler;
    private readonly GrpcChannelOptions _options;

    /// <summary>Throws <see cref="ArgumentException"/> for an address that is not of the form http://name:port or
    /// https://name:port.</summary>
    public GrpcChannel(Uri address, GrpcChannelOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(address);
        if (!address.IsAbsoluteUri || address.Scheme is not ("http" or "https") || address.PathAndQuery != "/")
        {
            throw new ArgumentException(
                $"'{address}' is not an address of the form http://name:port or https://name:port", nameof(address));
        }

        Address = address;
        options ??= new GrpcChannelOptions();
        _options = options;
        Uri authority = options.Tls?.ServerName is { } name ? new UriBuilder(address) { Host = name }.Uri : address;
        _handler = new ChannelHandler(address, options);
        _channel = Grpc.Net.Client.GrpcChannel.ForAddress(authority, new Grpc.Net.Client.GrpcChannelOptions
        {
            HttpHandler = _handler.Create(),
            DisposeHttpClient = true,
            MaxReceiveMessageSize = options.ReceiveMessageBytesMax,
        });
        Invoker = _channel.CreateCallInvoker();
    }

    /// <summary>A channel to host:port, in the clear or, where <paramref name="options"/> say how, by TLS.</summary>
    public static GrpcChannel To(string address, GrpcChannelOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        return new GrpcChannel(new Uri((options.Tls is null ? "http://" : "https://") + address), options);
    }

    public Uri Address { get; }

    /// <summary>For gRPC's own classes. Their calls fail in its words.</summary>
    public CallInvoker Invoker { get; }

    /// <summary>One request, one response.</summary>
    public async ValueTask<TResponse> CallUnaryAsync<TRequest, TResponse>(
        GrpcMethod<TRequest, TResponse> method, TRequest request, CallOptions? options = null,
        CancellationToken cancellationToken = default)
        where TRequest : class, IMessage<TRequest>
        where TResponse : class, IMessage<TResponse>
    {
        ArgumentNullException.ThrowIfNull(method);
        try
        {
            using AsyncUnaryCall<TResponse> call = Invoker.AsyncUnaryCall(
                method.Method, host: null, Core(options, cancellationToken), request);
            return await call.ResponseAsync.ConfigureAwait(false);
        }
        catch (RpcException e)
        {
            throw TransportFailure.Describe(e, Address, options?.Timeout, _handler.IsHandshakeUnanswered);
        }
        catch (ObjectDisposedException e)
        {
            throw Closed(e);
        }
    }

    /// <summary>
    /// Many requests, many responses. Returns before there is a connection: <see cref="GrpcDuplexCall{A,B}.OpenAsync"/>
    /// waits for it, and otherwise the first write or read tells that none came about.
    /// </summary>
    public GrpcDuplexCall<TRequest, TResponse> OpenDuplex<TRequest, TResponse>(
        GrpcMethod<TRequest, TResponse> method, CancellationToken cancellationToken = default)
        where TRequest : class, IMessage<TRequest>
        where TResponse : class, IMessage<TResponse>
    {
        ArgumentNullException.ThrowIfNull(method);
        try
        {
            return new GrpcDuplexCall<TRequest, TResponse>(
                Invoker.AsyncDuplexStreamingCall(method.Method, host: null, Core(null, cancellationToken)),
                failure => TransportFailure.Describe(failure, Address, timeout: null, _handler.IsHandshakeUnanswered));
        }
        catch (ObjectDisposedException e)
        {
            throw Closed(e);
        }
    }

    /// <summary>
    /// Opens a framed stream if that is wanted and the server speaks it, or else gRPC. A port serves one method
    /// that way. A framed stream ends by its token or its own Dispose, not with the channel.
    /// </summary>
    /// <param name="method">The streaming method.</param>
    /// <param name="prefersFraming">False = always gRPC.</param>
    /// <param name="first">Is sent before the server has responded, and may reach it twice; null = nothing is.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    public async ValueTask<IDuplexCall<TRequest, TResponse>> OpenStreamAsync<TRequest, TResponse>(
        GrpcMethod<TRequest, TResponse> method, bool prefersFraming, TRequest? first,
        CancellationToken cancellationToken)
        where TRequest : class, IMessage<TRequest>
        where TResponse : class, IMessage<TResponse>
    {
        ReadOnlyMemory<byte> preface = Framing.PrefaceOf(method.Method.FullName);
        Stream? stream = prefersFraming
            ? await _handler.TryOpenFramedAsync(Framing.Opening(preface, first), cancellationToken)
                .ConfigureAwait(false)
            : null;
        if (stream is not null)
        {
            return new FramedCall<TRequest, TResponse>(
                stream, method.Responses, Address.Authority, _options, cancellationToken);
        }

        GrpcDuplexCall<TRequest, TResponse> call = OpenDuplex(method, cancellationToken);
        if (first is not null)
        {
            // After a failure, the call's next read gives the cause.
            await call.WriteAsync(first).AsTask().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return call;
    }

    /// <summary>Ends all calls and closes the connection.</summary>
    public void Dispose() => _channel.Dispose();

    private static RpcException Closed(ObjectDisposedException cause) =>
        new(new Status(StatusCode.Cancelled, "the channel was closed", cause));

    private static Grpc.Core.CallOptions Core(CallOptions? options, CancellationToken cancellationToken)
    {
        DateTime? deadline = null;
        if (options?.Timeout is { } timeout)
        {
            // Counted from here by a timer of gRPC's own: this clock is read again before anything waits.
            DateTime now = DateTime.UtcNow;
            deadline = timeout < DateTime.MaxValue - now ? now + timeout : DateTime.MaxValue;
        }

        Metadata? headers = options?.Token is { } token ? new() { { "authorization", "Bearer " + token } } : null;
        return new Grpc.Core.CallOptions(headers, deadline, cancellationToken);
    }
}
