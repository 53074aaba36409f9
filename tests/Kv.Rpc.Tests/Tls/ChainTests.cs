using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Grpc.Core;
using Kv.Rpc.Client;
using Kv.Rpc.Tests.Proto;
using Kv.Rpc.Tls;
using Kv.Server.Ports;

namespace Kv.Rpc.Tests.Tls;

/// <summary>Certificates from an intermediate CA.</summary>
public sealed class ChainTests : IDisposable
{
    private static readonly string[] Usage = [CertificateCheck.ClientAuthentication];

    private readonly X509Certificate2 _root = Issuer.Ca("root");
    private readonly X509Certificate2 _intermediate;

    public ChainTests() => _intermediate = Issuer.Ca("intermediate", _root);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        _root.Dispose();
        _intermediate.Dispose();
    }

    [Fact]
    public async Task BothSidesSendTheChainOfTheirFile_AlsoOnLaterConnections()
    {
        using X509Certificate2 other = Issuer.Ca("other");
        CertificateFiles files = FilesOf([other, _root], Issuer.Leaf(_intermediate), _intermediate);
        Assert.Equal([other, _root], files.Authorities!);
        SslStreamCertificateContext chain = files.Context!;
        await using EchoServer server = await StartAsync(chain);

        for (int connection = 0; connection < 3; connection++)
        {
            using GrpcChannel channel = Channel(server.EndPoint, chain);
            var echo = await channel.CallUnaryAsync(EchoMethods.Say, Hello, cancellationToken: Token);
            Assert.Equal("hello", echo.Text);
        }
    }

    [Fact]
    public async Task IssuerUrl_IsDownloadedByNeitherSide()
    {
        using var web = new TcpListener(IPAddress.Loopback, 0);
        web.Start();
        var url = new X509AuthorityInformationAccessExtension(null, [$"http://{web.LocalEndpoint}/ca.crt"]);
        SslStreamCertificateContext bare = Context(Issuer.Leaf(_intermediate, 10, url));
        SslStreamCertificateContext good = Context(Issuer.Leaf(_root));

        foreach ((SslStreamCertificateContext ofServer, SslStreamCertificateContext ofClient) in
            new[] { (bare, good), (good, bare) })
        {
            await using EchoServer server = await StartAsync(ofServer);
            using GrpcChannel channel = Channel(server.EndPoint, ofClient);
            RpcException refused = await Assert.ThrowsAsync<RpcException>(
                async () => await channel.CallUnaryAsync(EchoMethods.Say, Hello, cancellationToken: Token));
            Assert.Contains("certificate", refused.Detail, StringComparison.Ordinal);
        }

        Assert.False(web.Pending());
    }

    [Fact]
    public async Task ConnectionThatBreaksLater_IsNotBlamedOnACertificate()
    {
        SslStreamCertificateContext own = Context(Issuer.Leaf(_root));
        await using EchoServer server = await StartAsync(own);
        using var proxy = new CuttableProxy(server.EndPoint);
        using GrpcChannel channel = Channel(proxy.EndPoint, own);
        using var call = channel.OpenDuplex(EchoMethods.Chat, Token);
        await call.WriteAsync(Hello);
        Assert.NotNull(await call.ReadAsync());

        proxy.CutAll();

        RpcException broken = await Assert.ThrowsAsync<RpcException>(async () => await call.ReadAsync());
        Assert.Equal(StatusCode.Unavailable, broken.StatusCode);
        Assert.DoesNotContain("certificate", broken.Detail, StringComparison.Ordinal);
    }

    [Fact]
    public void IntermediateInTheCaFile_IsTrustedWithoutItsRoot_ButOnlyForWhatItSigned()
    {
        using X509Certificate2 sibling = Issuer.Ca("sibling", _root);
        using X509Certificate2 impostor = Issuer.Ca("intermediate");

        Assert.Null(WhyNot(Issuer.Leaf(_intermediate)));
        Assert.Contains("is valid from", WhyNot(Issuer.Leaf(_intermediate, days: -1)), StringComparison.Ordinal);
        Assert.NotNull(WhyNot(Issuer.Leaf(sibling), sibling, _root));
        Assert.NotNull(WhyNot(Issuer.Leaf(impostor)));
        Assert.NotNull(WhyNot(Issuer.Leaf(impostor), impostor));
        X509Certificate2 notACa = Issuer.Leaf(_intermediate);
        Assert.NotNull(WhyNot(Issuer.Leaf(notACa), notACa));

        string? WhyNot(X509Certificate2 leaf, params X509Certificate2[] sent) =>
            CertificateCheck.WhyNot(leaf, [_intermediate], Usage, [.. sent]);
    }

    [Fact]
    public void BrokenChain_NamesTheCertificateAtFault()
    {
        using X509Certificate2 expired = Issuer.Ca("old", _root, days: -1);

        Assert.StartsWith(
            "depends on the CA 'CN=old', which is valid from",
            CertificateCheck.WhyNot(Issuer.Leaf(expired), [_root], Usage, [expired]),
            StringComparison.Ordinal);
        Assert.Contains(
            "lacks its intermediate certificates",
            CertificateCheck.WhyNot(Issuer.Leaf(_intermediate), [_root], Usage),
            StringComparison.Ordinal);
    }

    private static EchoRequest Hello => new() { Text = "hello" };

    private static SslStreamCertificateContext Context(X509Certificate2 leaf, params X509Certificate2[] chain) =>
        SslStreamCertificateContext.Create(leaf, [.. chain], offline: true);

    private static CertificateFiles FilesOf(X509Certificate2Collection authorities, params X509Certificate2[] chain)
    {
        DirectoryInfo folder = Directory.CreateTempSubdirectory("kvtest-");
        try
        {
            string ca = Path.Combine(folder.FullName, "ca.pem");
            string own = Path.Combine(folder.FullName, "own.pem");
            File.WriteAllText(ca, authorities.ExportCertificatePems());
            File.WriteAllLines(
                own, [.. chain.Select(static one => one.ExportCertificatePem()), TestCertificates.KeyPem(chain[0])]);
            return new CertificateFiles(new CertificatePaths(ca, own), TimeProvider.System);
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private Task<EchoServer> StartAsync(SslStreamCertificateContext own) => EchoServer.StartAsync(port => port with
    {
        Tls = new PortTls { Certificate = () => own, Authorities = () => [_root], Callers = CallerCertificate.Client },
    });

    private GrpcChannel Channel(IPEndPoint server, SslStreamCertificateContext own) => GrpcChannel.To(
        $"{server}",
        new GrpcChannelOptions
        {
            ConnectTimeout = Timeout.InfiniteTimeSpan,
            Tls = new GrpcChannelTls { Roots = () => [_root], ClientCertificate = () => own },
        });
}
