using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Kv.Rpc.Tls;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Ports;

/// <summary>Which certificate the callers of a port show.</summary>
internal enum CallerCertificate
{
    /// <summary>None is asked for.</summary>
    None,

    /// <summary>One that is shown has to be good; what is open to all is answered without.</summary>
    Optional,

    /// <summary>One for clients.</summary>
    Client,

    /// <summary>One for clients and servers: a store's. Those of mere clients do not do.</summary>
    Store,
}

/// <summary>TLS 1.2 or 1.3 on a port. All is asked at every handshake, so what was renewed needs no restart.</summary>
internal sealed record PortTls
{
    private static readonly string[] ClientUsage = [CertificateCheck.ClientAuthentication];

    private static readonly string[] StoreUsage =
        [CertificateCheck.ClientAuthentication, CertificateCheck.ServerAuthentication];

    /// <summary>What the port shows, with those between it and its authority.</summary>
    public required Func<SslStreamCertificateContext> Certificate { get; init; }

    /// <summary>Whom the callers' certificates have to come from.</summary>
    public Func<X509Certificate2Collection> Authorities { get; init; } = static () => [];

    public CallerCertificate Callers { get; init; }

    /// <summary>Checks the caller's certificate again at each call; returns why it is rejected, or null.</summary>
    public Func<X509Certificate2, string?>? WhyNotCaller { get; init; }

    /// <summary>The handshake takes the first of <paramref name="protocols"/> that the caller offers.</summary>
    public void Apply(ListenOptions listen, ILogger log, List<SslApplicationProtocol> protocols) =>
        listen.UseHttps(Handshake(log, protocols));

    private TlsHandshakeCallbackOptions Handshake(ILogger log, List<SslApplicationProtocol> protocols) => new()
    {
        HandshakeTimeout = TimeSpan.FromSeconds(10),
        OnConnection = context => ValueTask.FromResult(new SslServerAuthenticationOptions
        {
            ServerCertificateContext = Certificate(),
            ApplicationProtocols = protocols,
            EnabledSslProtocols = SslProtocols.Tls12 | SslProtocols.Tls13,
            ClientCertificateRequired = Callers != CallerCertificate.None,
            CertificateChainPolicy = CertificateCheck.OfflinePolicy(Authorities()),

            // A resumed session carries no intermediate certificates, so its caller could not be checked.
            AllowTlsResume = Callers == CallerCertificate.None,
            RemoteCertificateValidationCallback = Callers == CallerCertificate.None
                ? null
                : (_, shown, chain, _) => IsWelcome(shown, chain, context.Connection.RemoteEndPoint?.ToString(), log),
        }),
    };

    private bool IsWelcome(X509Certificate? shown, X509Chain? chain, string? caller, ILogger log)
    {
        string? whyNot = shown is X509Certificate2 certificate
            ? CertificateCheck.WhyNot(
                certificate,
                Authorities(),
                Callers == CallerCertificate.Store ? StoreUsage : ClientUsage,
                chain?.ChainPolicy.ExtraStore)
            : Callers == CallerCertificate.Optional ? null : "is missing";
        if (whyNot is null)
        {
            return true;
        }

        PortLog.CertificateRefused(log, caller, whyNot);
        return false;
    }
}
