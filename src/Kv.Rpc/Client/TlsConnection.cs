using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Kv.Rpc.Tls;

namespace Kv.Rpc.Client;

/// <summary>The client's side of a TLS connection.</summary>
internal sealed class TlsConnection : SslStream
{
    private volatile bool _isAnswered;

    private TlsConnection(Stream inner)
        : base(inner)
    {
    }

    /// <summary>Whether the server has sent anything since the handshake.</summary>
    public bool IsAnswered => _isAnswered;

    /// <summary>Throws <see cref="AuthenticationException"/> if the handshake fails.</summary>
    public static async Task<TlsConnection> OpenAsync(
        Stream inner, string host, GrpcChannelTls? tls, CancellationToken cancellationToken)
    {
        X509Certificate2Collection? authorities = tls?.Roots?.Invoke();
        var options = new SslClientAuthenticationOptions
        {
            TargetHost = host,
            EnabledSslProtocols = SslProtocols.Tls12 | SslProtocols.Tls13,
            ApplicationProtocols = [SslApplicationProtocol.Http2],
            ClientCertificateContext = tls?.ClientCertificate?.Invoke(),
            CertificateChainPolicy = CertificateCheck.OfflinePolicy(authorities),

            // A resumed session carries no intermediate certificates, and would outlive a renewal.
            AllowTlsResume = false,
            RemoteCertificateValidationCallback = authorities is null
                ? null
                : (_, shown, chain, errors) => IsTrusted(host, shown, chain, errors, authorities),
        };
        var connection = new TlsConnection(inner);
        try
        {
            await connection.AuthenticateAsClientAsync(options, cancellationToken).ConfigureAwait(false);
            return connection;
        }
        catch (IOException e)
        {
            await connection.DisposeAsync().ConfigureAwait(false);
            throw new AuthenticationException(e.Message, e);
        }
        catch
        {
            await connection.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        _isAnswered ? base.ReadAsync(buffer, cancellationToken) : ReadFirstAsync(buffer, cancellationToken);

    /// <summary>False is told as "rejected by the callback", so the reason is thrown.</summary>
    private static bool IsTrusted(
        string host,
        X509Certificate? shown,
        X509Chain? chain,
        SslPolicyErrors errors,
        X509Certificate2Collection authorities)
    {
        if (shown is not X509Certificate2 server)
        {
            throw new AuthenticationException("it shows no certificate");
        }

        if (errors.HasFlag(SslPolicyErrors.RemoteCertificateNameMismatch))
        {
            throw new AuthenticationException($"its certificate is for {CertificateNames.Of(server)}, not for {host}");
        }

        string? whyNot = CertificateCheck.WhyNot(
            server, authorities, [CertificateCheck.ServerAuthentication], chain?.ChainPolicy.ExtraStore);
        return whyNot is null ? true : throw new AuthenticationException($"its certificate {whyNot}");
    }

    private async ValueTask<int> ReadFirstAsync(Memory<byte> buffer, CancellationToken cancellationToken)
    {
        int count = await base.ReadAsync(buffer, cancellationToken).ConfigureAwait(false);
        _isAnswered = count > 0;
        return count;
    }
}
