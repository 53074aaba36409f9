using System.Globalization;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Kv.Rpc.Tls;

/// <summary>
/// Whether a certificate comes from one of our own authorities, and may be used for what it is shown for.
/// </summary>
public static class CertificateCheck
{
    public const string ServerAuthentication = "1.3.6.1.5.5.7.3.1";
    public const string ClientAuthentication = "1.3.6.1.5.5.7.3.2";

    /// <summary>A policy that downloads neither issuers nor revocation lists.</summary>
    /// <param name="authorities">The trusted CAs; null = those of the system.</param>
    public static X509ChainPolicy OfflinePolicy(X509Certificate2Collection? authorities)
    {
        var policy = new X509ChainPolicy
        {
            RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,
        };
        if (authorities is not null)
        {
            policy.TrustMode = X509ChainTrustMode.CustomRootTrust;
            policy.CustomTrustStore.AddRange(authorities);
        }

        return policy;
    }

    /// <summary>
    /// Null when it may be trusted; else the reason, which goes on behind "its certificate". As in curl, an
    /// intermediate CA among <paramref name="authorities"/> is trusted without its root.
    /// </summary>
    public static string? WhyNot(
        X509Certificate2 certificate,
        X509Certificate2Collection authorities,
        IReadOnlyList<string> usages,
        X509Certificate2Collection? between = null)
    {
        using X509Chain chain = new() { ChainPolicy = OfflinePolicy(authorities) };
        foreach (string usage in usages)
        {
            chain.ChainPolicy.ApplicationPolicy.Add(new Oid(usage));
        }

        if (between is not null)
        {
            chain.ChainPolicy.ExtraStore.AddRange(between);
        }

        string? whyNot = chain.Build(certificate) ? null : Describe([.. chain.ChainElements], authorities, usages);
        foreach (X509ChainElement element in chain.ChainElements)
        {
            element.Certificate.Dispose();
        }

        return whyNot;
    }

    /// <summary>Whether the certificate's extended key usage names <paramref name="usage"/> explicitly.</summary>
    public static bool NamesUsage(X509Certificate2 certificate, string usage) => certificate.Extensions
        .OfType<X509EnhancedKeyUsageExtension>()
        .Any(extension => extension.EnhancedKeyUsages[usage] is not null);

    internal static string Validity(X509Certificate2 certificate) => string.Create(
        CultureInfo.InvariantCulture,
        $"is valid from {certificate.NotBefore.ToUniversalTime():u} to {certificate.NotAfter.ToUniversalTime():u}");

    private static string? Describe(
        X509ChainElement[] chain, X509Certificate2Collection authorities, IReadOnlyList<string> usages)
    {
        const X509ChainStatusFlags Unanchored = X509ChainStatusFlags.PartialChain | X509ChainStatusFlags.UntrustedRoot;
        int anchor = Array.FindIndex(chain, element => authorities.Any(
            authority => authority.RawDataMemory.Span.SequenceEqual(element.Certificate.RawDataMemory.Span)));
        if (anchor < 0)
        {
            string issuer = chain[^1].Certificate.Issuer;
            string cause = authorities.Any(authority => authority.Subject == issuer)
                ? "the CA of that name has another key"
                : "the CA file lacks it, or the certificate file lacks its intermediate certificates";
            return $"was issued by '{issuer}', which is not a trusted CA: {cause}";
        }

        // From the anchor down: a certificate inherits the faults of its issuers.
        for (int i = anchor; i >= 0; i--)
        {
            X509Certificate2 certificate = chain[i].Certificate;
            X509ChainStatusFlags faults = ~Unanchored & chain[i].ChainElementStatus.Aggregate(
                X509ChainStatusFlags.NoError, static (all, status) => all | status.Status);
            if (faults != X509ChainStatusFlags.NoError)
            {
                string subject = i == 0 ? "" : $"depends on the CA '{certificate.Subject}', which ";
                return subject + Describe(certificate, faults, usages);
            }
        }

        return null;
    }

    private static string Describe(
        X509Certificate2 certificate, X509ChainStatusFlags faults, IReadOnlyList<string> usages)
    {
        IEnumerable<string> missing = usages.Where(usage => !NamesUsage(certificate, usage))
            .Select(static usage => usage == ServerAuthentication ? "serverAuth" : "clientAuth");
        return faults.HasFlag(X509ChainStatusFlags.NotTimeValid) ? Validity(certificate)
            : faults.HasFlag(X509ChainStatusFlags.NotSignatureValid) ? "was not signed with the key of its issuer"
            : faults.HasFlag(X509ChainStatusFlags.InvalidBasicConstraints)
                ? "may not issue it (basic constraints or key usage)"
            : faults.HasFlag(X509ChainStatusFlags.NotValidForUsage)
                ? $"is not meant for this use (extended key usage): it lacks {string.Join(" and ", missing)}"
            : $"is not valid: {faults}";
    }
}
