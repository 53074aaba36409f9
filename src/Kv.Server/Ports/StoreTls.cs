// Owns the store's certificate: one for its three ports and for its calls to other stores.
using System.Security.Cryptography.X509Certificates;
using Kv.Rpc.Client;
using Kv.Rpc.Tls;
using Kv.Server.Options;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Ports;

internal sealed class StoreTls
{
    private readonly CertificateFiles _files;

    private StoreTls(CertificateFiles files, CallerCertificate clients)
    {
        _files = files;
        var plain = new PortTls { Certificate = () => files.Context!, Authorities = () => files.Authorities! };
        ClientPort = plain with { Callers = clients };
        PeerPort = plain with { Callers = CallerCertificate.Store };
        HttpPort = plain with { Callers = clients == CallerCertificate.Client ? CallerCertificate.Optional : clients };
        Calls = GrpcChannelTls.From(files);
    }

    public PortTls ClientPort { get; }

    public PortTls PeerPort { get; }

    public PortTls HttpPort { get; }

    /// <summary>To other stores.</summary>
    public GrpcChannelTls Calls { get; }

    public DateTimeOffset ValidUntil => new(_files.Certificate!.NotAfter);

    /// <summary>
    /// Null where the settings name no certificate. Throws <see cref="StartException"/> for one that clients or other
    /// stores would refuse. A renewed certificate has to pass the same checks.
    /// </summary>
    public static StoreTls? Open(ServerOptions options, ILogger log, TimeProvider? clock = null)
    {
        if (options.Tls is not { } settings)
        {
            return null;
        }

        try
        {
            var files = new CertificateFiles(
                new CertificatePaths(settings.Authorities, settings.Certificate, settings.Key),
                clock ?? TimeProvider.System,
                log,
                (own, authorities) => WhyNotUsable(own.TargetCertificate, [.. own.IntermediateCertificates],
                    authorities!, options));
            return new StoreTls(files, settings.Clients);
        }
        catch (InvalidDataException e)
        {
            throw new StartException(ExitCode.Configuration, $"tls: {e.Message}");
        }
    }

    /// <summary>
    /// Why a caller whose certificate passed the peer port's handshake is not a store; null = it is one. A certificate
    /// without an extended key usage is valid for everything, so an application's would pass too.
    /// </summary>
    /// <param name="caller">The caller's certificate.</param>
    /// <param name="storeHosts">Host names and IP addresses of stores.</param>
    public static string? WhyNotStore(X509Certificate2 caller, IEnumerable<string> storeHosts) =>
        CertificateCheck.NamesUsage(caller, CertificateCheck.ServerAuthentication)
        || storeHosts.Any(host => Uri.CheckHostName(host) != UriHostNameType.Unknown && caller.MatchesHostname(host))
            ? null
            : $"has no extended key usage and is for {CertificateNames.Of(caller)}, which is no known store: issue it "
                + "with serverAuth and clientAuth, or add its host to tls.peerHosts on the cluster's stores";

    public void Reload() => _files.Reload();

    public static string HostOf(string address) => address[..Math.Max(0, address.LastIndexOf(':'))].Trim('[', ']');

    private static string? WhyNotUsable(
        X509Certificate2 own,
        X509Certificate2Collection intermediates,
        X509Certificate2Collection authorities,
        ServerOptions options)
    {
        string[] usages = [CertificateCheck.ServerAuthentication, CertificateCheck.ClientAuthentication];
        return CertificateCheck.WhyNot(own, authorities, usages, intermediates) is { } whyNot
            ? $"the certificate in {options.TlsCertificate} {whyNot}: other stores would reject it"
            : WhyNotNamed(own, "peer", options.PeerAddress) ?? WhyNotNamed(own, "client", options.ClientAddress);
    }

    private static string? WhyNotNamed(X509Certificate2 own, string port, string address) =>
        own.MatchesHostname(HostOf(address))
            ? null
            : $"the certificate is for {CertificateNames.Of(own)}, but the store advertises {address}: issue one that "
                + $"names {HostOf(address)}, or set advertise.{port} to a name that it has";
}
