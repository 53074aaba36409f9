// Owns certificates that lie in files. The files are read again while the program runs, so that a renewed certificate
// needs no restart; files that cannot be read or used then change nothing.
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Kv.Base;
using Kv.Os;
using Microsoft.Extensions.Logging;

namespace Kv.Rpc.Tls;

public sealed class CertificateFiles
{
    /// <summary>More than the authorities that a whole system trusts.</summary>
    private const int FileBytesMax = 4 << 20;

    private static readonly TimeSpan Period = TimeSpan.FromSeconds(5);

    private readonly CertificatePaths _paths;
    private readonly TimeProvider _clock;
    private readonly ILogger? _log;
    private readonly Func<SslStreamCertificateContext, X509Certificate2Collection?, string?>? _whyNotUsable;
    private readonly Lock _lock = new();
    private long _lookedAt;
    private volatile Content _content;
    private string? _said;

    /// <summary>Throws <see cref="InvalidDataException"/> that names the file and what is wrong with it.</summary>
    /// <param name="paths">The files.</param>
    /// <param name="clock">Times the reloads.</param>
    /// <param name="log">Receives the result of each reload.</param>
    /// <param name="whyNotUsable">Checks one's own certificate against the CAs; returns null to accept it.</param>
    public CertificateFiles(
        CertificatePaths paths,
        TimeProvider clock,
        ILogger? log = null,
        Func<SslStreamCertificateContext, X509Certificate2Collection?, string?>? whyNotUsable = null)
    {
        ArgumentNullException.ThrowIfNull(paths);
        ArgumentNullException.ThrowIfNull(clock);
        _paths = paths;
        _clock = clock;
        _log = log;
        _whyNotUsable = whyNotUsable;
        _lookedAt = clock.GetTimestamp();
        _content = Parse(ReadAll());
    }

    /// <summary>Whom to trust; null = whom the system trusts.</summary>
    public X509Certificate2Collection? Authorities => Current().Authorities;

    /// <summary>One's own certificate with its key; null = there is none.</summary>
    public X509Certificate2? Certificate => Current().Certificate;

    /// <summary>The same with its intermediate certificates.</summary>
    public SslStreamCertificateContext? Context => Current().Context;

    /// <summary>Reads the files now, and logs a failure even if it is known.</summary>
    public void Reload()
    {
        lock (_lock)
        {
            _said = null;
            Refresh();
        }
    }

    /// <summary>A CA that changes its key may certify the new one under the same name. That is no root.</summary>
    internal static bool IsRoot(X509Certificate2 certificate)
    {
        X509ExtensionCollection extensions = certificate.Extensions;
        return certificate.SubjectName.RawData.AsSpan().SequenceEqual(certificate.IssuerName.RawData)
            && (extensions.OfType<X509AuthorityKeyIdentifierExtension>().FirstOrDefault()?.KeyIdentifier is not { } key
                || extensions.OfType<X509SubjectKeyIdentifierExtension>()
                    .All(own => own.SubjectKeyIdentifierBytes.Span.SequenceEqual(key.Span)));
    }

    /// <summary>Hands the certificate's key, which is from <paramref name="keyPath"/>, to the system's TLS.</summary>
    internal static X509Certificate2 ForTls(X509Certificate2 certificate, string keyPath, SocketCalls system)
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

    private static string Read(string? path)
    {
        if (path is null)
        {
            return "";
        }

        try
        {
            using FileStream file =
                Directory.Exists(path) ? throw new IOException("it is a directory") : CommonFiles.OpenRead(path);
            return file.CanSeek
                ? StrictText.Read(file, FileBytesMax)
                : throw new IOException("it is a pipe, and certificates are reloaded, so they need a file");
        }
        catch (InvalidDataException e)
        {
            throw new InvalidDataException($"{path} {e.Message}; it must be PEM, which openssl can convert it to", e);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or NotSupportedException)
        {
            throw new InvalidDataException($"{path} cannot be read: {e.Message}", e);
        }
    }

    /// <summary>All certificates of a file, at least one.</summary>
    private static X509Certificate2Collection Certificates(string path, string pem)
    {
        const string Begin = "-----BEGIN CERTIFICATE-----";
        var all = new X509Certificate2Collection();
        try
        {
            all.ImportFromPem(pem);
        }
        catch (CryptographicException e)
        {
            throw new InvalidDataException($"{path} holds a corrupt certificate: {e.Message}", e);
        }

        // The library skips a malformed block, so a half-written file would lose an intermediate or a CA.
        return all.Count < pem.AsSpan().Count(Begin)
            ? throw new InvalidDataException($"{path} holds a truncated or malformed PEM certificate")
            : all.Count > 0 ? all : throw new InvalidDataException($"{path} holds no certificate in PEM ({Begin})");
    }

    private static X509Certificate2 WithKey(string path, string pem, string keyPath, string keyPem)
    {
        try
        {
            return X509Certificate2.CreateFromPem(pem, keyPem);
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException or NotSupportedException)
        {
            throw new InvalidDataException(
                $"{keyPath} must hold the RSA or ECDSA key of the first certificate in {path}, in PEM and without a "
                    + $"password: {e.Message}", e);
        }
    }

    private Content Current()
    {
        if (_clock.GetElapsedTime(Volatile.Read(ref _lookedAt)) >= Period && _lock.TryEnter())
        {
            try
            {
                Volatile.Write(ref _lookedAt, _clock.GetTimestamp());
                Refresh();
            }
            finally
            {
                _lock.Exit();
            }
        }

        return _content;
    }

    /// <summary>Compares what the files hold, not their times: some systems renew them behind a link.</summary>
    private void Refresh()
    {
        try
        {
            string[] files = ReadAll();
            if (files.SequenceEqual(_content.Files))
            {
                return;
            }

            Content renewed = Parse(files);
            DateTime now = _clock.GetUtcNow().LocalDateTime;
            if (renewed.Certificate is { } own && (now < own.NotBefore || now > own.NotAfter))
            {
                // On Windows, each attempt would otherwise leave a key file.
                using (own)
                {
                    throw new InvalidDataException(
                        $"the certificate in {_paths.Certificate} {CertificateCheck.Validity(own)}");
                }
            }

            _content = renewed;
            _said = null;
            _log?.LogInformation(
                "certificates were reloaded: the own certificate is valid until {Until:u}",
                _content.Certificate?.NotAfter.ToUniversalTime());
        }
        catch (InvalidDataException e)
        {
            // They may be half written.
            if (_said != e.Message)
            {
                _said = e.Message;
                _log?.LogWarning("certificates were not reloaded: {Why}", e.Message);
            }
        }
    }

    private string[] ReadAll() => [Read(_paths.Authorities), Read(_paths.Certificate), Read(_paths.Key)];

    private Content Parse(string[] files)
    {
        X509Certificate2Collection? authorities = _paths.Authorities is { } path ? Certificates(path, files[0]) : null;
        if (_paths.Certificate is not { } own)
        {
            return new Content(files, authorities, null, null);
        }

        IEnumerable<X509Certificate2> between = Certificates(own, files[1]).Skip(1);
        string keyPath = _paths.Key ?? own;
        X509Certificate2 certificate = ForTls(
            WithKey(own, files[1], keyPath, _paths.Key is null ? files[1] : files[2]), keyPath, ThisSystem.Sockets);

        // As with OpenSSL, the CA file may supply the intermediate certificates. No root is needed, and Windows would
        // add it to its store of intermediates.
        var context = SslStreamCertificateContext.Create(
            certificate, [.. between.Concat(authorities ?? []).Where(static one => !IsRoot(one))], offline: true);
        if (_whyNotUsable?.Invoke(context, authorities) is { } whyNot)
        {
            certificate.Dispose();
            throw new InvalidDataException(whyNot);
        }

        return new Content(files, authorities, certificate, context);
    }

    private sealed record Content(
        string[] Files,
        X509Certificate2Collection? Authorities,
        X509Certificate2? Certificate,
        SslStreamCertificateContext? Context);
}
