using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using Kv.Client.Core;

namespace Kv.Ctl.Commands;

/// <summary>A port that accepts connections. Finding it needs no credentials, and sends no request.</summary>
/// <param name="HasTls">It has shown a certificate, so its process runs.</param>
internal sealed record PortProbe(bool HasTls)
{
    /// <summary>A failover waits so long for a site that drops all packets.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(3);

    /// <summary>Null = none of the addresses accepts a connection.</summary>
    public static async Task<PortProbe?> FindAsync(IEnumerable<string> addresses, CancellationToken cancellationToken)
    {
        using var late = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        late.CancelAfter(Patience);
        PortProbe?[] found = await Task.WhenAll(addresses.Select(address => TryAsync(address, late.Token)));
        cancellationToken.ThrowIfCancellationRequested();
        return found.OfType<PortProbe>().MaxBy(static port => port.HasTls);
    }

    private static async Task<PortProbe?> TryAsync(string address, CancellationToken cancellationToken)
    {
        if (ServiceNames.ParseAddress(address) is not { } target)
        {
            return null;
        }

        PortProbe? found = null;
        try
        {
            using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
            await socket.ConnectAsync(target, cancellationToken);
            found = new PortProbe(HasTls: false);
            await using var tls = new SslStream(new NetworkStream(socket));
            var options = new SslClientAuthenticationOptions
            {
                TargetHost = target.Host,
                RemoteCertificateValidationCallback = (_, certificate, _, _) =>
                {
                    found = new PortProbe(HasTls: certificate is not null);
                    return false;
                },
            };
            await tls.AuthenticateAsClientAsync(options, cancellationToken);
        }
        catch (Exception cause)
            when (cause is SocketException or IOException or AuthenticationException or OperationCanceledException)
        {
            // No handshake succeeds. How far it came is the result.
        }

        return found;
    }
}
