using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Grpc.Core;
using Kv.Rpc.Client;
using Kv.Rpc.Tests.Proto;
using Kv.Server.Ports;

namespace Kv.Rpc.Tests;

/// <summary>TLS on ports and channels, with certificates on one side or both.</summary>
public sealed class TlsTests : IDisposable
{
    private readonly TestCertificates _certificates = new();
    private readonly TestCertificates _strangers = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        _certificates.Dispose();
        _strangers.Dispose();
    }

    [Fact]
    public async Task Server_WithACertificateOfARootWeTrust_IsCalled()
    {
        GrpcChannelTls tls = new() { Roots = () => _certificates.Roots };
        Assert.Null(await CallAsync(_certificates.Server(), clientRoots: null, tls));
    }

    [Fact]
    public async Task Server_OfAnotherRootOrNameOrTime_IsNotTrusted()
    {
        X509Certificate2[] bad =
        [
            _strangers.Server(),
            _certificates.Server(IPAddress.Parse("127.0.0.9")),
            _certificates.Server(age: TimeSpan.FromDays(10)),
            _certificates.Client(),
        ];
        foreach (X509Certificate2 certificate in bad)
        {
            var tls = new GrpcChannelTls { Roots = () => _certificates.Roots };
            RpcException? e = await CallAsync(certificate, null, tls);
            Assert.Equal(StatusCode.Unavailable, e?.StatusCode);
        }

        // Without roots of our own the system's decide, and they do not know this one.
        RpcException? unknown = await CallAsync(_certificates.Server(), null, new GrpcChannelTls());
        Assert.Equal(StatusCode.Unavailable, unknown?.StatusCode);
    }

    [Fact]
    public async Task Server_UnderAnotherName_IsTrustedWhenTheChannelAsksForThatName()
    {
        X509Certificate2 certificate = _certificates.Server(IPAddress.Parse("127.0.0.9"));
        GrpcChannelTls tls = new() { Roots = () => _certificates.Roots, ServerName = "server.test" };
        Assert.Null(await CallAsync(certificate, null, tls));
        RpcException? e = await CallAsync(certificate, null, tls with { ServerName = "other.test" });
        Assert.Equal(StatusCode.Unavailable, e?.StatusCode);
    }

    [Fact]
    public async Task Client_WithACertificateOfTheRootAskedFor_IsServed()
    {
        X509Certificate2 client = _certificates.Client();
        GrpcChannelTls tls = new()
        {
            Roots = () => _certificates.Roots,
            ClientCertificate = () => TestCertificates.Context(client),
        };
        Assert.Null(await CallAsync(_certificates.Server(), _certificates.Roots, tls));
    }

    [Fact]
    public async Task Client_WithNoOrAnotherOrAnOldOrAServersCertificate_IsRefused()
    {
        X509Certificate2?[] bad =
        [
            null, _strangers.Client(), _certificates.Client(age: TimeSpan.FromDays(10)), _certificates.Server(),
        ];
        foreach (X509Certificate2? certificate in bad)
        {
            GrpcChannelTls tls = new()
            {
                Roots = () => _certificates.Roots,
                ClientCertificate = certificate is null ? null : () => TestCertificates.Context(certificate),
            };
            RpcException? e = await CallAsync(_certificates.Server(), _certificates.Roots, tls);
            Assert.Equal(StatusCode.Unavailable, e?.StatusCode);
        }
    }

    [Fact]
    public async Task PlainChannel_ToATlsPortAndTheReverse_IsUnavailable()
    {
        X509Certificate2 certificate = _certificates.Server();
        PortTls tls = new() { Certificate = () => TestCertificates.Context(certificate) };
        await using EchoServer secure = await EchoServer.StartAsync(port => port with { Tls = tls });
        await using EchoServer plain = await EchoServer.StartAsync();
        foreach (string address in new[] { $"http://{secure.EndPoint}", $"https://{plain.EndPoint}" })
        {
            using GrpcChannel channel = new(new Uri(address));
            RpcException e = await Assert.ThrowsAsync<RpcException>(
                async () => await channel.CallUnaryAsync(EchoMethods.Say, new EchoRequest(), cancellationToken: Token));
            Assert.Equal(StatusCode.Unavailable, e.StatusCode);
        }
    }

    /// <summary>It sends more than the port looks at before it reads the answer.</summary>
    [Fact]
    public async Task PlainCaller_OfATlsPort_IsNotCutOffBeforeItHasReadTheAnswer()
    {
        const int InadequateSecurity = 0xc;
        X509Certificate2 certificate = _certificates.Server();
        PortTls tls = new() { Certificate = () => TestCertificates.Context(certificate) };
        await using EchoServer secure = await EchoServer.StartAsync(port => port with { Tls = tls });
        using var socket = new TcpClient();
        await socket.ConnectAsync(secure.EndPoint, Token);
        NetworkStream stream = socket.GetStream();
        await stream.WriteAsync("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8.ToArray(), Token);
        for (int i = 0; i < 3; i++)
        {
            await Task.Delay(50, Token);
            await stream.WriteAsync(new byte[1_000], Token);
        }

        byte[] answer = new byte[26];
        await stream.ReadExactlyAsync(answer, Token);
        Assert.Equal(InadequateSecurity, answer[^1]);
        Assert.Equal(0, await stream.ReadAsync(answer, Token));
    }

    /// <summary>Null is success.</summary>
    private static async Task<RpcException?> CallAsync(
        X509Certificate2 server, X509Certificate2Collection? clientRoots, GrpcChannelTls channelTls)
    {
        PortTls tls = new()
        {
            Certificate = () => TestCertificates.Context(server),
            Authorities = () => clientRoots!,
            Callers = clientRoots is null ? CallerCertificate.None : CallerCertificate.Client,
        };
        await using EchoServer echo = await EchoServer.StartAsync(port => port with { Tls = tls });
        GrpcChannelOptions options = new() { Tls = channelTls };
        using GrpcChannel channel = new(new Uri($"https://{echo.EndPoint}"), options);
        try
        {
            await channel.CallUnaryAsync(EchoMethods.Say, new EchoRequest(), cancellationToken: Token);
            using var call = channel.OpenDuplex(EchoMethods.Chat, Token);
            await call.WriteAsync(new EchoRequest { Text = "x" });
            Assert.Equal("x", (await call.ReadAsync())?.Text);
            return null;
        }
        catch (RpcException e)
        {
            return e;
        }
    }
}
