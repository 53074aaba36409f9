// Owns the making of certificates: an authority, and certificates of stores and clients that it signs.
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Kv.Rpc.Tls;

namespace Kv.Ctl.Certificates;

internal static class CertificateMaker
{
    /// <summary>Clocks of other machines may be behind.</summary>
    private static readonly TimeSpan Before = TimeSpan.FromHours(1);

    private static readonly Oid Server = new(CertificateCheck.ServerAuthentication);
    private static readonly Oid Client = new(CertificateCheck.ClientAuthentication);

    public static X509Certificate2 Authority(string name, DateTimeOffset now, TimeSpan life)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = Request(name, key);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, true, 0, true));
        request.CertificateExtensions.Add(
            new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign | X509KeyUsageFlags.CrlSign, true));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, false));
        return request.CreateSelfSigned(now - Before, now + life);
    }

    /// <summary>For a store: it answers as a server, and calls other stores as a client.</summary>
    public static X509Certificate2 Store(
        X509Certificate2 authority, IReadOnlyList<string> hosts, DateTimeOffset now, TimeSpan life)
    {
        var names = new SubjectAlternativeNameBuilder();
        string[] own = ["localhost", "127.0.0.1", "::1"];
        foreach (string host in hosts.Concat(own).Distinct(StringComparer.OrdinalIgnoreCase))
        {
            if (IPAddress.TryParse(host, out IPAddress? address))
            {
                names.AddIpAddress(address);
            }
            else
            {
                names.AddDnsName(host);
            }
        }

        return Make(authority, hosts[0], [Server, Client], names.Build(), now, life);
    }

    public static X509Certificate2 ForClient(
        X509Certificate2 authority, string name, DateTimeOffset now, TimeSpan life) =>
        Make(authority, name, [Client], names: null, now, life);

    private static X509Certificate2 Make(
        X509Certificate2 authority,
        string name,
        OidCollection usages,
        X509Extension? names,
        DateTimeOffset now,
        TimeSpan life)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = Request(name, key);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(false, false, 0, true));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.DigitalSignature, true));
        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension(usages, false));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, false));
        bool hasKeyId = authority.Extensions.OfType<X509SubjectKeyIdentifierExtension>().Any();
        request.CertificateExtensions.Add(
            X509AuthorityKeyIdentifierExtension.CreateFromCertificate(authority, hasKeyId, !hasKeyId));
        if (names is not null)
        {
            request.CertificateExtensions.Add(names);
        }

        // Apple's limit of 825 days counts from the start, and a certificate is valid during its last second too.
        DateTimeOffset end = now - Before + life - TimeSpan.FromSeconds(1);

        // No certificate may outlive who signed it.
        var last = new DateTimeOffset(authority.NotAfter);
        if (last <= now || authority.Extensions.OfType<X509BasicConstraintsExtension>().All(
            static constraints => !constraints.CertificateAuthority))
        {
            throw CtlException.Failure(last <= now
                ? $"the CA certificate '{authority.Subject}' expired on {last.UtcDateTime:u}"
                : $"the certificate '{authority.Subject}' is not a CA: its basic constraints lack CA:TRUE");
        }

        using RSA? rsa = authority.GetRSAPrivateKey();
        using ECDsa? ecdsa = authority.GetECDsaPrivateKey();
        X509SignatureGenerator signer = rsa is null
            ? X509SignatureGenerator.CreateForECDsa(ecdsa!)
            : X509SignatureGenerator.CreateForRSA(rsa, RSASignaturePadding.Pkcs1);
        using X509Certificate2 made = request.Create(
            authority.SubjectName, signer, now - Before, end < last ? end : last, RandomNumberGenerator.GetBytes(16));
        return made.CopyWithPrivateKey(key);
    }

    private static CertificateRequest Request(string name, ECDsa key)
    {
        var subject = new X500DistinguishedNameBuilder();
        subject.AddCommonName(name);
        return new CertificateRequest(subject.Build(), key, HashAlgorithmName.SHA256);
    }
}
