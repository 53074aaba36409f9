using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Kv.Rpc.Tls;

namespace Kv.Rpc.Tests.Tls;

/// <summary>Certificates and keys as people and their tools save them.</summary>
public sealed class CertificateFilesTests : IDisposable
{
    private readonly TestCertificates _certificates = new();
    private readonly StepClock _clock = new();
    private readonly string _folder = Directory.CreateTempSubdirectory("kvtest-").FullName;

    private string OwnPath => Path.Combine(_folder, "own.pem");

    private string KeyPath => Path.Combine(_folder, "own.key");

    public void Dispose()
    {
        Directory.Delete(_folder, recursive: true);
        _certificates.Dispose();
    }

    [Fact]
    public void Key_OnAnUnknownCurve_IsRejectedWithItsFile()
    {
        X509Certificate2 own = _certificates.Server();
        using ECDsa pair = own.GetECDsaPrivateKey()!;
        byte[] key = pair.ExportPkcs8PrivateKey();
        byte[] p256 = [0x2A, 0x86, 0x48, 0xCE, 0x3D, 0x03, 0x01, 0x07];
        key[key.AsSpan().IndexOf(p256) + 7] = 0x7F;
        File.WriteAllText(OwnPath, own.ExportCertificatePem());
        File.WriteAllText(KeyPath, PemEncoding.WriteString("PRIVATE KEY", key));

        Assert.Contains(KeyPath, Assert.Throws<InvalidDataException>(() => Open()).Message);
    }

    [Fact]
    public void Key_ThatTheSystemCannotImport_IsRejectedWithThatCause() => Assert.Matches(
        "own.key cannot be imported .*no profile",
        Assert.Throws<InvalidDataException>(
            () => CertificateFiles.ForTls(_certificates.Server(), KeyPath, new WithoutKeyStore())).Message);

    [Fact]
    public void Root_IsToldFromIntermediates_AlsoFromOneOfTheSameName()
    {
        using X509Certificate2 root = Issuer.Ca("root");
        using X509Certificate2 intermediate = Issuer.Ca("intermediate", root);
        using X509Certificate2 newKey = Issuer.Ca(
            "root",
            root,
            days: 30,
            new X509SubjectKeyIdentifierExtension([2], critical: false),
            X509AuthorityKeyIdentifierExtension.CreateFromSubjectKeyIdentifier([1]));

        Assert.Equal([true, false, false], new[] { root, intermediate, newKey }.Select(CertificateFiles.IsRoot));
    }

    [Fact]
    public void RejectedCertificate_IsDisposed()
    {
        X509Certificate2 own = _certificates.Server();
        File.WriteAllText(OwnPath, $"{own.ExportCertificatePem()}\n{TestCertificates.KeyPem(own)}");
        X509Certificate2? seen = null;

        Assert.Throws<InvalidDataException>(() => new CertificateFiles(
            new CertificatePaths(null, OwnPath), _clock, log: null, (context, _) =>
            {
                seen = context.TargetCertificate;
                return "rejected";
            }));

        Assert.Equal(0, seen!.Handle);
    }

    [Fact]
    public void Files_InEveryOrdinaryForm_AreRead()
    {
        X509Certificate2 own = _certificates.Server();
        string pem = own.ExportCertificatePem();
        string root = _certificates.Root.ExportCertificatePem();
        string key = TestCertificates.KeyPem(own);
        var utf16 = new UnicodeEncoding(bigEndian: false, byteOrderMark: true);
        byte[][] forms =
        [
            Encoding.UTF8.GetBytes(pem),
            Encoding.UTF8.GetBytes(pem.ReplaceLineEndings("\r\n")),
            [.. Encoding.UTF8.Preamble, .. Encoding.UTF8.GetBytes(pem)],
            [.. utf16.GetPreamble(), .. utf16.GetBytes(pem)],
            Encoding.UTF8.GetBytes($"subject=server\n{pem}\n"),
            Encoding.UTF8.GetBytes(pem + "\n" + root),
            Encoding.UTF8.GetBytes($"0 s:CN = server\n{pem}"),
            Encoding.UTF8.GetBytes(pem.ReplaceLineEndings(" ")),
        ];
        File.WriteAllText(KeyPath, key);
        foreach (byte[] form in forms)
        {
            File.WriteAllBytes(OwnPath, form);
            CertificateFiles files = Open();
            Assert.Equal(own.SerialNumber, files.Certificate!.SerialNumber);
            Assert.True(files.Certificate.HasPrivateKey);
            Assert.Equal(own.SerialNumber, files.Context!.TargetCertificate.SerialNumber);
        }

        File.WriteAllText(OwnPath, $"{key}\n{pem}");
        var together = new CertificateFiles(new CertificatePaths(null, OwnPath), _clock);
        Assert.Equal(own.SerialNumber, together.Certificate!.SerialNumber);
        Assert.Null(together.Authorities);
    }

    [Fact]
    public void Files_ThatCannotBeUsed_AreRefusedByNameAndReason()
    {
        X509Certificate2 own = _certificates.Server();
        string pem = own.ExportCertificatePem();
        string key = TestCertificates.KeyPem(own);
        (byte[] Certificate, byte[] Key, string Said)[] bad =
        [
            ([], Text(key), "own.pem holds no certificate"),
            (Text("hello"), Text(key), "own.pem holds no certificate"),
            (Text(pem[..200]), Text(key), "own.pem holds a truncated"),
            (Text($"{pem}\n{pem[..200]}"), Text(key), "own.pem holds a truncated"),
            (own.RawData, Text(key), "own.pem is not valid UTF-8"),
            (Text(pem), own.GetECDsaPrivateKey()!.ExportPkcs8PrivateKey(), "own.key is not valid UTF-8"),
            (Text(pem), Text(pem), "own.key must hold"),
            (Text(pem), Text(TestCertificates.KeyPem(_certificates.Client())), "own.key must hold"),
            (Text(pem), Text(key.Replace("PRIVATE", "ENCRYPTED PRIVATE")), "without a password"),
            (Text(pem), Text(key[..100]), "own.key must hold"),
            (Text($"{_certificates.Root.ExportCertificatePem()}\n{pem}"), Text(key), "key of the first certificate"),
            (Text(WithEd25519Key()), Text(key), "RSA or ECDSA key"),
        ];
        foreach ((byte[] certificate, byte[] keyBytes, string said) in bad)
        {
            File.WriteAllBytes(OwnPath, certificate);
            File.WriteAllBytes(KeyPath, keyBytes);
            InvalidDataException e = Assert.Throws<InvalidDataException>(Open);
            Assert.Contains(said, e.Message, StringComparison.Ordinal);
            Assert.DoesNotContain(key[70..90], e.ToString(), StringComparison.Ordinal);
        }

        File.Delete(OwnPath);
        Directory.CreateDirectory(OwnPath);
        Assert.Contains("is a directory", Assert.Throws<InvalidDataException>(Open).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Renewal_IsSeenAfterAWhile_AndHalfOfItChangesNothing()
    {
        X509Certificate2 old = _certificates.Server();
        X509Certificate2 renewed = _certificates.Server();
        File.WriteAllText(OwnPath, old.ExportCertificatePem());
        File.WriteAllText(KeyPath, TestCertificates.KeyPem(old));
        CertificateFiles files = Open();

        File.WriteAllText(KeyPath, TestCertificates.KeyPem(renewed));
        _clock.Advance(TimeSpan.FromSeconds(5));
        Assert.Equal(old.SerialNumber, files.Certificate!.SerialNumber);

        File.WriteAllText(OwnPath, renewed.ExportCertificatePem());
        Assert.Equal(old.SerialNumber, files.Certificate!.SerialNumber);
        _clock.Advance(TimeSpan.FromSeconds(5));
        Assert.Equal(renewed.SerialNumber, files.Certificate!.SerialNumber);

        File.Delete(OwnPath);
        _clock.Advance(TimeSpan.FromSeconds(5));
        Assert.Equal(renewed.SerialNumber, files.Certificate!.SerialNumber);
    }

    private string WithEd25519Key()
    {
        var key = new PublicKey(new Oid("1.3.101.112"), null, new AsnEncodedData(new byte[32]));
        using ECDsa signer = _certificates.Root.GetECDsaPrivateKey()!;
        using X509Certificate2 made = new CertificateRequest(new("CN=edwards"), key, HashAlgorithmName.SHA256).Create(
            _certificates.Root.SubjectName,
            X509SignatureGenerator.CreateForECDsa(signer),
            DateTimeOffset.UtcNow,
            DateTimeOffset.UtcNow.AddDays(1),
            [1]);
        return made.ExportCertificatePem();
    }

    private static byte[] Text(string text) => Encoding.UTF8.GetBytes(text);

    private CertificateFiles Open() => new(new CertificatePaths(null, OwnPath, KeyPath), _clock);

    private sealed class WithoutKeyStore : Os.SocketCalls
    {
        public override X509Certificate2 ForTls(X509Certificate2 certificate) =>
            throw new CryptographicException("no profile");
    }

    private sealed class StepClock : TimeProvider
    {
        private long _now;

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => _now;

        public void Advance(TimeSpan time) => _now += time.Ticks;
    }
}
