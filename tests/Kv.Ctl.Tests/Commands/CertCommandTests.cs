using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Kv.Ctl.Tests.Fakes;
using Kv.Rpc.Tls;

namespace Kv.Ctl.Tests.Commands;

/// <summary>kvctl cert: what it makes is what stores and clients take.</summary>
public sealed class CertCommandTests : IDisposable
{
    private readonly CtlRun _ctl = new();
    private readonly string _folder = Directory.CreateTempSubdirectory("kvtest-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task Certificates_OfStoresAndClients_ComeFromTheAuthority_AndAreForWhatTheyAreMadeFor()
    {
        await MakeAsync("ca");
        await MakeAsync("store", "store1.example.com", "10.0.0.1", "::2");
        await MakeAsync("client", "app");
        X509Certificate2 store = Load("store1.example.com");
        X509Certificate2 client = Load("app");
        X509Certificate2Collection authorities = [Load("ca")];

        Assert.Null(WhyNot(store, CertificateCheck.ServerAuthentication, CertificateCheck.ClientAuthentication));
        Assert.Null(WhyNot(client, CertificateCheck.ClientAuthentication));
        Assert.NotNull(WhyNot(client, CertificateCheck.ServerAuthentication));
        Assert.All(
            ["store1.example.com", "10.0.0.1", "::2", "localhost", "127.0.0.1"],
            host => Assert.True(store.MatchesHostname(host), host));
        Assert.False(store.MatchesHostname("store2.example.com"));
        Assert.InRange(store.NotAfter, DateTime.Now.AddDays(824), DateTime.Now.AddDays(826));
        Assert.True(store.NotAfter.ToUniversalTime() - store.NotBefore.ToUniversalTime() < TimeSpan.FromDays(825));
        string key = Path.Combine(_folder, "app.key");
        Assert.True(
            OperatingSystem.IsWindows()
            || File.GetUnixFileMode(key) == (UnixFileMode.UserRead | UnixFileMode.UserWrite));
        Assert.Null(_ctl.Connection);

        string? WhyNot(X509Certificate2 certificate, params string[] usages) =>
            CertificateCheck.WhyNot(certificate, authorities, usages);
    }

    [Fact]
    public async Task Certificate_ThatIsThere_IsReplacedOnlyWhenAskedFor()
    {
        (await RunAsync("store", "a")).FailedWith(ExitCode.Failure, "no CA", "kvctl cert ca");
        await MakeAsync("ca");
        await MakeAsync("store", "a");
        string first = Load("a").SerialNumber;

        (await RunAsync("store", "a")).FailedWith(ExitCode.Failure, "a.key exists already", "--overwrite");
        Assert.Equal(first, Load("a").SerialNumber);
        await MakeAsync("store", "a", "--overwrite", "--days", "36500");
        Assert.NotEqual(first, Load("a").SerialNumber);
    }

    [Fact]
    public async Task CompanyCaWithAnRsaKey_SignsToo()
    {
        using var key = RSA.Create(2_048);
        var request = new CertificateRequest("CN=company", key, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, true));
        using X509Certificate2 ca = request.CreateSelfSigned(DateTimeOffset.UtcNow, DateTimeOffset.UtcNow.AddDays(9));
        File.WriteAllText(Path.Combine(_folder, "ca.crt"), ca.ExportCertificatePem());
        File.WriteAllText(Path.Combine(_folder, "ca.key"), key.ExportRSAPrivateKeyPem());

        await MakeAsync("store", "a");

        Assert.Null(CertificateCheck.WhyNot(Load("a"), [ca], [CertificateCheck.ServerAuthentication]));
    }

    [Theory]
    [InlineData("'a b' is not a host", "store", "a b")]
    [InlineData("'a:7400' is not a host", "store", "a:7400")]
    [InlineData("cannot name a client", "client", "../x")]
    [InlineData("cannot name a client", "client", "ca")]
    [InlineData("days", "ca", "--days", "0")]
    public async Task Names_ThatCannotBe_AreRefused(string said, params string[] arguments) =>
        (await RunAsync(arguments)).FailedWith(ExitCode.Usage, said);

    private async Task MakeAsync(params string[] arguments)
    {
        CtlResult result = await RunAsync(arguments);
        Assert.True(result.ExitCode == ExitCode.Success, result.Error);
    }

    private Task<CtlResult> RunAsync(params string[] arguments) =>
        _ctl.RunAsync(["cert", .. arguments, "--dir", _folder]);

    private X509Certificate2 Load(string name) => X509Certificate2.CreateFromPemFile(
        Path.Combine(_folder, name + ".crt"), Path.Combine(_folder, name + ".key"));
}
