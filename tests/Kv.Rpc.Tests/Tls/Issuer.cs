using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Kv.Rpc.Tests.Tls;

/// <summary>Makes certificates as a company's CA does: a root, intermediates, and leaves for 127.0.0.1.</summary>
internal static class Issuer
{
    public static X509Certificate2 Ca(
        string name, X509Certificate2? parent = null, int days = 30, params X509Extension[] more) =>
        Make(name, parent, days, [new X509BasicConstraintsExtension(true, false, 0, true), .. more]);

    public static X509Certificate2 Leaf(X509Certificate2 parent, int days = 10, params X509Extension[] more)
    {
        SubjectAlternativeNameBuilder names = new();
        names.AddIpAddress(IPAddress.Loopback);
        return Make("leaf", parent, days, [names.Build(), .. more]);
    }

    private static X509Certificate2 Make(
        string name, X509Certificate2? parent, int days, params X509Extension[] extensions)
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using ECDsa? parentKey = parent?.GetECDsaPrivateKey();
        CertificateRequest request = new($"CN={name}", key, HashAlgorithmName.SHA256);
        Array.ForEach(extensions, request.CertificateExtensions.Add);
        using X509Certificate2 bare = request.Create(
            parent?.SubjectName ?? request.SubjectName,
            X509SignatureGenerator.CreateForECDsa(parentKey ?? key),
            DateTimeOffset.UtcNow.AddDays(-60),
            DateTimeOffset.UtcNow.AddDays(days),
            RandomNumberGenerator.GetBytes(16));
        return bare.CopyWithPrivateKey(key);
    }
}
