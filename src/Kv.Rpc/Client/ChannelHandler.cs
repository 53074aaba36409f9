using System.Net;
using System.Net.Sockets;
using System.Security.Authentication;
using Grpc.Core;
using Kv.Os;

namespace Kv.Rpc.Client;

/// <summary>Makes the connections of one channel.</summary>
internal sealed class ChannelHandler(Uri address, GrpcChannelOptions options)
{
    private const int ProbesMin = 3;

    // The newest TLS connection. Written by the thread that connects.
    private volatile TlsConnection? _newest;

    /// <summary>
    /// Whether the newest TLS connection completed its handshake and then received nothing. With TLS 1.3 that is all a
    /// client sees of a server that rejects its certificate.
    /// </summary>
    public bool IsHandshakeUnanswered => _newest is { IsAnswered: false };

    public HttpMessageHandler Create() => options.OnBytesReceived is { } onBytes
        ? new ResponseBytesHandler(CreateSockets(), onBytes)
        : CreateSockets();

    /// <summary>
    /// Connects and exchanges the prefaces of a framed stream. Null = what listens there does not speak it, or the TLS
    /// handshake failed: a gRPC call tells why.
    /// </summary>
    /// <exception cref="RpcException">Nothing listens there.</exception>
    public async ValueTask<Stream?> TryOpenFramedAsync(
        ReadOnlyMemory<byte> opening, CancellationToken cancellationToken)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        timeout.CancelAfter(options.ConnectTimeout);
        Socket socket = await DialAsync(timeout.Token).ConfigureAwait(false);
        Stream? stream = null;
        try
        {
            string serverName = options.Tls?.ServerName ?? address.IdnHost;
            stream = await OpenAsync(socket, serverName, options.OnBytesReceived, timeout.Token).ConfigureAwait(false);
            await stream.WriteAsync(opening, timeout.Token).ConfigureAwait(false);
            if (await EchoesAsync(stream, opening[..Framing.Preface.Length], timeout.Token).ConfigureAwait(false))
            {
                return stream;
            }
        }
        catch (Exception e) when (e is IOException or SocketException or AuthenticationException
            or OperationCanceledException or ObjectDisposedException)
        {
            // The gRPC call meets the same failure, if it is one.
        }

        if (stream is not null)
        {
            await stream.DisposeAsync().ConfigureAwait(false);
        }

        return null;
    }

    private static async ValueTask<bool> EchoesAsync(
        Stream stream, ReadOnlyMemory<byte> preface, CancellationToken cancellationToken)
    {
        byte[] echo = new byte[preface.Length];
        for (int filled = 0; filled < echo.Length;)
        {
            int count = await stream.ReadAsync(echo.AsMemory(filled), cancellationToken).ConfigureAwait(false);
            filled += count;
            if (count == 0 || !preface.Span.StartsWith(echo.AsSpan(0, filled)))
            {
                return false;
            }
        }

        return true;
    }

    private SocketsHttpHandler CreateSockets() => new()
    {
        UseProxy = false,
        UseCookies = false,
        AllowAutoRedirect = false,
        AutomaticDecompression = DecompressionMethods.None,
        ActivityHeadersPropagator = null,
        ConnectTimeout = options.ConnectTimeout,
        PooledConnectionIdleTimeout = options.IdleTimeout,
        PooledConnectionLifetime = Timeout.InfiniteTimeSpan,
        KeepAlivePingDelay = options.KeepAlivePingDelay,
        KeepAlivePingTimeout = options.KeepAlivePingTimeout,
        KeepAlivePingPolicy = HttpKeepAlivePingPolicy.WithActiveRequests,
        InitialHttp2StreamWindowSize = options.StreamWindowBytes,
        ConnectCallback = ConnectAsync,
    };

    private async ValueTask<Socket> DialAsync(CancellationToken timeout)
    {
        try
        {
            return await HostDialer.ConnectAsync(address.IdnHost, address.Port, options.Machine, timeout)
                .ConfigureAwait(false);
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException or ArgumentException)
        {
            string why = e is OperationCanceledException ? "no response in time" : e.Message;
            throw new RpcException(
                new Status(StatusCode.Unavailable, $"{address.Authority}: cannot connect: {why}", e));
        }
    }

    /// <summary>
    /// The handler would keep the TLS options of its first connection. With the handshake here, each connection uses
    /// the current certificates.
    /// </summary>
    private async ValueTask<Stream> ConnectAsync(
        SocketsHttpConnectionContext context, CancellationToken cancellationToken)
    {
        // Not the call's authority, which may be the name in the server's certificate.
        Socket socket = await HostDialer.ConnectAsync(address.IdnHost, address.Port, options.Machine, cancellationToken)
            .ConfigureAwait(false);
        Stream stream = await OpenAsync(socket, context.DnsEndPoint.Host, onBytes: null, cancellationToken)
            .ConfigureAwait(false);
        _newest = stream as TlsConnection;
        return stream;
    }

    private async ValueTask<Stream> OpenAsync(
        Socket socket, string serverName, Action? onBytes, CancellationToken cancellationToken)
    {
        try
        {
            Stream stream = Watch(socket, onBytes);
            if (address.Scheme != Uri.UriSchemeHttps)
            {
                return stream;
            }

            return await TlsConnection.OpenAsync(
                stream, serverName.Trim('[', ']'), options.Tls, cancellationToken).ConfigureAwait(false);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    private NetworkStream Watch(Socket socket, Action? onBytes)
    {
        if (options.UnsentBytesMax is { } bytes)
        {
            ThisSystem.Sockets.LimitUnsent(socket, bytes);
        }

        if (options.AcknowledgeTimeout is not { } timeout)
        {
            return new NetworkStream(socket, ownsSocket: true);
        }

        // Where nothing is sent the system asks by itself, often enough that some lost answers end no connection.
        ThisSystem.Sockets.KeepAlive(socket, idleSeconds: 1, probes: Math.Max(ProbesMin, (int)timeout.TotalSeconds));
        return new WatchedStream(socket, timeout, options.OnSegmentsSent, onBytes);
    }
}
