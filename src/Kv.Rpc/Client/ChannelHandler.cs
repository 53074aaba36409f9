using System.Net;
using System.Net.Sockets;

namespace Kv.Rpc.Client;

/// <summary>Makes the connections of one channel.</summary>
internal sealed class ChannelHandler(Uri address, GrpcChannelOptions options)
{
    // The newest TLS connection. Written by the thread that connects.
    private volatile TlsConnection? _newest;

    /// <summary>
    /// Whether the newest TLS connection completed its handshake and then received nothing. With TLS 1.3 that is all a
    /// client sees of a server that rejects its certificate.
    /// </summary>
    public bool IsHandshakeUnanswered => _newest is { IsAnswered: false };

    public SocketsHttpHandler Create() => new()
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

    /// <summary>
    /// The handler would keep the TLS options of its first connection. With the handshake here, each connection uses
    /// the current certificates.
    /// </summary>
    private async ValueTask<Stream> ConnectAsync(
        SocketsHttpConnectionContext context, CancellationToken cancellationToken)
    {
        // Not the call's authority, which may be the name in the server's certificate.
        Socket socket = await HostDialer.ConnectAsync(address.IdnHost, address.Port, cancellationToken)
            .ConfigureAwait(false);
        try
        {
            Stream stream = Watch(socket);
            if (address.Scheme != Uri.UriSchemeHttps)
            {
                return stream;
            }

            return _newest = await TlsConnection.OpenAsync(
                stream, context.DnsEndPoint.Host.Trim('[', ']'), options.Tls, cancellationToken).ConfigureAwait(false);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    private NetworkStream Watch(Socket socket)
    {
        // Where nothing is sent the system asks by itself, often enough that some lost answers end no connection.
        const int SilenceSeconds = 1;
        if (options.AcknowledgeTimeout is not { } timeout || !OperatingSystem.IsLinux())
        {
            return new NetworkStream(socket, ownsSocket: true);
        }

        int silences = Math.Max(1, (int)timeout.TotalSeconds / SilenceSeconds);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, SilenceSeconds);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, SilenceSeconds);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveRetryCount, silences);
        socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
        return new WatchedStream(socket, timeout, options.OnSegmentsSent);
    }
}
