using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Kv.Rpc.Tls;

namespace Kv.Rpc.Client;

/// <summary>TLS of an https channel.</summary>
public sealed record GrpcChannelTls
{
    /// <summary>The server's certificate must come from one of these, as they are when a connection is made. Null
    /// trusts whom the system trusts.</summary>
    public Func<X509Certificate2Collection?>? Roots { get; init; }

    /// <summary>With its chain; each new connection shows it to a server that asks. Null shows none.</summary>
    public Func<SslStreamCertificateContext?>? ClientCertificate { get; init; }

    /// <summary>The name the server's certificate must carry, also sent as the calls' authority. Null is the name in
    /// the channel's address.</summary>
    public string? ServerName { get; init; }

    public static GrpcChannelTls From(CertificateFiles files, string? serverName = null) => new()
    {
        Roots = () => files.Authorities,
        ClientCertificate = () => files.Context,
        ServerName = serverName,
    };
}
