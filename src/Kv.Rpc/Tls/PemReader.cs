// Owns the reading of certificates and keys from files as people have them. What is none is refused by name and reason.
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Kv.Base;
using Kv.Os;

namespace Kv.Rpc.Tls;

internal static class PemReader
{
    /// <summary>More than the authorities that a whole system trusts.</summary>
    private const int BytesMax = 4 << 20;

    /// <summary>How everything in ASN.1 begins here, whether certificate, key or PKCS #12.</summary>
    private const byte Sequence = 0x30;

    private const string CertificateBegin = "-----BEGIN CERTIFICATE-----";

    /// <summary>The file's bytes; throws <see cref="InvalidDataException"/>.</summary>
    public static byte[] Read(string path)
    {
        try
        {
            if (Directory.Exists(path))
            {
                throw new InvalidDataException($"{path} is a directory, not a file");
            }

            using FileStream file = CommonFiles.OpenRead(path);
            if (!file.CanSeek)
            {
                throw new InvalidDataException($"{path} is a pipe: certificates are reloaded, so they need a file");
            }

            if (file.Length > BytesMax)
            {
                throw new InvalidDataException($"{path} is longer than {BytesMax} bytes, too long for a certificate");
            }

            byte[] bytes = new byte[file.Length];
            file.ReadExactly(bytes);
            return bytes;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or NotSupportedException)
        {
            throw new InvalidDataException($"{path} cannot be read: {e.Message}", e);
        }
    }

    /// <summary>All certificates of a file, at least one.</summary>
    public static X509Certificate2Collection Certificates(string path, byte[] bytes)
    {
        var all = new X509Certificate2Collection();
        try
        {
            if (IsDer(bytes))
            {
                RefuseContainer(path, bytes);
                all.Add(X509CertificateLoader.LoadCertificate(bytes));
            }
            else
            {
                string text = Text(path, bytes);
                all.ImportFromPem(text);
                if (all.Count < text.AsSpan().Count(CertificateBegin) || all.Count == 0)
                {
                    string what = all.Count == 0 ? $"no certificate ({CertificateBegin})" : "a broken certificate";
                    throw new InvalidDataException($"{path} holds {what}{Diagnose(path, text, CertificateBegin)}");
                }
            }
        }
        catch (CryptographicException e)
        {
            throw new InvalidDataException($"{path} holds no certificate that can be read: {e.Message}", e);
        }

        return all;
    }

    /// <summary>
    /// The certificate of <paramref name="all"/> that the key belongs to, with it. Files hold them in any order.
    /// </summary>
    public static X509Certificate2 WithKey(string path, X509Certificate2Collection all, string keyPath, byte[] keyBytes)
    {
        if (IsDer(keyBytes))
        {
            RefuseContainer(keyPath, keyBytes);
            throw new InvalidDataException($"{keyPath} is binary (DER): write the key as PEM, with "
                + $"'openssl pkey -inform DER -in {keyPath} -out key.pem'");
        }

        string key = Text(keyPath, keyBytes);
        if (key.Contains("ENCRYPTED", StringComparison.Ordinal))
        {
            throw new InvalidDataException(
                $"{keyPath} holds a key with a password, which is not supported: remove the password with 'openssl "
                    + $"pkey -in {keyPath} -out key.pem'");
        }

        RequireKey(keyPath, key);
        foreach (X509Certificate2 certificate in all)
        {
            try
            {
                return X509Certificate2.CreateFromPem(certificate.ExportCertificatePem(), key);
            }
            catch (Exception e) when (e is CryptographicException or ArgumentException or NotSupportedException)
            {
                // Another certificate's key, or none at all.
            }
        }

        throw new InvalidDataException(UnsupportedAlgorithm(all[0]) is { } algorithm
            ? $"the certificate in {path} has an {algorithm} key, which .NET's TLS does not support: issue it with "
                + "an RSA or ECDSA key"
            : $"the key in {keyPath} does not belong to the certificate in {path}");
    }

    /// <summary>Hands the certificate's key, which is from <paramref name="keyPath"/>, to the system's TLS.</summary>
    public static X509Certificate2 ForTls(X509Certificate2 certificate, string keyPath, SocketCalls system)
    {
        try
        {
            return system.ForTls(certificate);
        }
        catch (CryptographicException e)
        {
            throw new InvalidDataException(
                $"the key in {keyPath} cannot be imported into the system's key store ({e.Message}): run under an "
                    + "account whose user profile is loaded", e);
        }
    }

    private static bool IsDer(byte[] bytes) => bytes is [Sequence, ..] && bytes.AsSpan().IndexOf("-----BEGIN"u8) < 0;

    private static void RequireKey(string path, string text)
    {
        for (ReadOnlySpan<char> rest = text; PemEncoding.TryFind(rest, out PemFields found);
            rest = rest[found.Location.End..])
        {
            if (rest[found.Label] is "PRIVATE KEY" or "RSA PRIVATE KEY" or "EC PRIVATE KEY")
            {
                return;
            }
        }

        throw new InvalidDataException(
            $"{path} holds no private key (-----BEGIN PRIVATE KEY-----){Diagnose(path, text, "PRIVATE KEY-----")}");
    }

    private static string? UnsupportedAlgorithm(X509Certificate2 certificate) => certificate.GetKeyAlgorithm() switch
    {
        "1.2.840.113549.1.1.1" or "1.2.840.10045.2.1" => null,
        "1.3.101.112" => "Ed25519",
        "1.3.101.113" => "Ed448",
        "1.2.840.113549.1.1.10" => "RSA-PSS",
        string other => $"OID {other}",
    };

    /// <summary>What a file holds in place of the PEM block with that marker; empty = not recognized.</summary>
    private static string Diagnose(string path, string text, string marker)
    {
        bool Has(string part) => text.Contains(part, StringComparison.Ordinal);
        string start = text.TrimStart();
        return start.Length == 0 ? ": the file is empty"
            : start.StartsWith("LS0tLS1", StringComparison.Ordinal)
                ? $": it is base64-encoded, as in a Kubernetes Secret; decode it with 'base64 -d {path}'"
            : start[0] == '{' ? ": it is JSON; extract the field with 'jq -r'"
            : Has(@"-----\n") || Has(@"-----\r") ? @": its line breaks are escaped as \n; write real ones"
            : Has("BEGIN OPENSSH") ? ": it is an SSH key"
            : Has(marker) ? ": a PEM block is truncated or corrupt"
            : Has("BEGIN PKCS7") ? $": it is PKCS #7; convert it with 'openssl pkcs7 -print_certs -in {path}'"
            : Has("BEGIN TRUSTED CERTIFICATE") ? $": it has trust settings; convert it with 'openssl x509 -in {path}'"
            : Has("CERTIFICATE REQUEST") ? ": it is a signing request, which a CA has yet to sign"
            : "";
    }

    private static void RefuseContainer(string path, byte[] bytes)
    {
        if (TypeOf(bytes) == X509ContentType.Pkcs7)
        {
            throw new InvalidDataException($"{path} is a PKCS #7 file (.p7b): write it as PEM, with "
                + $"'openssl pkcs7 -inform DER -print_certs -in {path}'");
        }

        if (TypeOf(bytes) == X509ContentType.Pkcs12)
        {
            throw new InvalidDataException($"{path} is a PKCS #12 file (.pfx, .p12): write it as PEM, with "
                + $"'openssl pkcs12 -in {path} -nodes -out store.pem'");
        }
    }

    private static X509ContentType TypeOf(byte[] bytes)
    {
        try
        {
            return X509Certificate2.GetCertContentType(bytes);
        }
        catch (CryptographicException)
        {
            return X509ContentType.Unknown;
        }
    }

    private static string Text(string path, byte[] bytes)
    {
        try
        {
            using var input = new MemoryStream(bytes, writable: false);
            return Encoding.UTF8.GetString(TextInput.ReadAll(input, BytesMax));
        }
        catch (InvalidDataException e)
        {
            throw new InvalidDataException($"{path} {e.Message}", e);
        }
    }
}
