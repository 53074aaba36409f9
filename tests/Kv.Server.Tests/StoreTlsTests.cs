using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Grpc.Core;
using Kv.Protocol.Placement.V1;
using Kv.Protocol.Raft.V1;
using Kv.Protocol.V1;
using Kv.Rpc;
using Kv.Rpc.Client;
using Kv.Rpc.Tls;
using Kv.Server.Options;
using Kv.Server.Peer;
using Kv.Server.Ports;
using Microsoft.Extensions.Logging.Abstractions;

namespace Kv.Server.Tests;

public sealed class StoreTlsTests : IDisposable
{
    private static readonly GrpcMethod<InspectRequest, InspectResponse> Inspect =
        new(PlacementReflection.Descriptor.Services[0], "Inspect");

    private readonly TestFolder _folder = new();
    private readonly X509Certificate2 _ca;

    public StoreTlsTests()
    {
        using var key = ECDsa.Create();
        var request = new CertificateRequest("CN=ca", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, true));
        _ca = request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-30), DateTimeOffset.UtcNow.AddDays(30));
        File.WriteAllText(_folder["ca.pem"], _ca.ExportCertificatePem());
    }

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private string[] Settings => ["--tls-cert", _folder["store.pem"], "--tls-ca", _folder["ca.pem"]];

    public void Dispose()
    {
        _ca.Dispose();
        _folder.Dispose();
    }

    [Theory]
    [InlineData("127.0.0.1", -1, false)]
    [InlineData("other.test", 9, false)]
    [InlineData("127.0.0.1", 9, true)]
    public void Reload_TakesOnlyWhatAStartWouldTake(string host, int days, bool isTaken)
    {
        Issue("store.pem", "127.0.0.1", days: 5);
        var clock = new StepClock();
        ServerOptions options = OptionsReader.Read(CommandLine.Parse(Settings), new System.Collections.Hashtable());
        StoreTls tls = StoreTls.Open(options, NullLogger.Instance, clock)!;
        DateTimeOffset before = tls.ValidUntil;

        Issue("store.pem", host, days);
        clock.Seconds += 5;

        Assert.Equal(isTaken, tls.ValidUntil != before);
    }

    [Theory]
    [InlineData("app.test", StatusCode.PermissionDenied)]
    [InlineData("127.0.0.1", StatusCode.OK)]
    [InlineData("joining.test", StatusCode.OK)]
    public async Task PeerPort_TakesACertificateWithoutKeyUsage_OnlyForAStoresHost(string host, StatusCode expected)
    {
        Issue("store.pem", "127.0.0.1", days: 5);
        Issue("caller.pem", host, days: 5);
        await using var server = new RunningServer(
            _folder["data"],
            TestPorts.Addresses(3),
            [.. Settings, "--engine", "memory", "--set", "tls.peerHosts=joining.test"]);
        await Wait.UntilAsync(() => server.Said.Contains(": serving", StringComparison.Ordinal));
        var files = new CertificateFiles(
            new CertificatePaths(_folder["ca.pem"], _folder["caller.pem"]), TimeProvider.System);
        using var channel = GrpcChannel.To(
            server.Options.PeerAddress,
            new GrpcChannelOptions { Tls = GrpcChannelTls.From(files), ConnectTimeout = Timeout.InfiniteTimeSpan });

        Exception? failure = await Record.ExceptionAsync(
            async () => await channel.CallUnaryAsync(Inspect, new InspectRequest(), cancellationToken: Token));

        Assert.Equal(expected, ((RpcException?)failure)?.StatusCode ?? StatusCode.OK);
        Assert.True(failure?.Message.Contains("add its host to tls.peerHosts", StringComparison.Ordinal) ?? true);
    }

    [Fact]
    public async Task RequestAtTheWrongPort_IsToldSo_AndBrowsersGetHttp1()
    {
        Issue("store.pem", "127.0.0.1", days: 5);
        await using var server =
            new RunningServer(_folder["data"], TestPorts.Addresses(3), [.. Settings, "--engine", "memory"]);
        await Wait.UntilAsync(() => server.Said.Contains(": serving", StringComparison.Ordinal));
        var files = new CertificateFiles(
            new CertificatePaths(_folder["ca.pem"], _folder["store.pem"]), TimeProvider.System);
        using var channel = GrpcChannel.To(
            server.Options.HttpAddress,
            new GrpcChannelOptions { Tls = GrpcChannelTls.From(files), ConnectTimeout = Timeout.InfiniteTimeSpan });
        var trust = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            CustomTrustStore = { _ca },
            RevocationMode = X509RevocationMode.NoCheck,
        };
        using var http = new HttpClient(new SocketsHttpHandler { SslOptions = { CertificateChainPolicy = trust } });
        http.DefaultRequestVersion = System.Net.HttpVersion.Version20;

        Assert.Contains("this is the client port", await GetAsync("/", [SslApplicationProtocol.Http11]));
        Assert.Contains("\"openapi\"", await GetAsync("/v1/openapi.json", [SslApplicationProtocol.Http11]));
        Assert.Contains("\"openapi\"", await GetAsync("/v1/openapi.json", protocols: null));
        Assert.Contains("https", await (await http.GetAsync($"http://{server.Options.ClientAddress}", Token))
            .Content.ReadAsStringAsync(Token));
        RpcException call = await Assert.ThrowsAsync<RpcException>(
            async () => await channel.CallUnaryAsync(Inspect, new InspectRequest(), cancellationToken: Token));
        Assert.Contains("this is the HTTP port", call.Detail, StringComparison.Ordinal);
        Assert.Equal("ok\n", await http.GetStringAsync($"https://{server.Options.HttpAddress}/healthz", Token));

        async Task<string> GetAsync(string path, List<SslApplicationProtocol>? protocols)
        {
            using var socket = new TcpClient();
            await socket.ConnectAsync(server.Options.ListenClient, Token);
            await using var stream = new SslStream(socket.GetStream());
            await stream.AuthenticateAsClientAsync(
                new() { TargetHost = "127.0.0.1", CertificateChainPolicy = trust, ApplicationProtocols = protocols },
                Token);
            string request = $"GET {path} HTTP/1.1\r\nHost: any\r\nSec-Kv-Client: a\r\nConnection: close\r\n\r\n";
            await stream.WriteAsync(System.Text.Encoding.ASCII.GetBytes(request), Token);
            using var response = new StreamReader(stream);
            return await response.ReadToEndAsync(Token);
        }
    }

    /// <summary>Only that call can tell the lost store that it is lost.</summary>
    [Fact]
    public async Task PeerPort_RejectsTheCertificateOfALostStore_AndCallsThatStore()
    {
        Issue("store.pem", "127.0.0.1", days: 5);
        Issue("lost.pem", "localhost", days: 5);
        using var lostPort = new TcpListener(System.Net.IPAddress.Loopback, 0);
        lostPort.Start();
        Task<Socket> called = lostPort.AcceptSocketAsync(Token).AsTask();
        await using var server = new RunningServer(
            _folder["data"], TestPorts.Addresses(3), [.. Settings, "--engine", "memory"]);
        await Wait.UntilAsync(() => server.Said.Contains(": serving", StringComparison.Ordinal));
        using GrpcChannel witness = Connect("store.pem");
        using GrpcChannel lost = Connect("lost.pem");
        ulong cluster = (await witness.CallUnaryAsync(Inspect, new(), cancellationToken: Token)).ClusterId;
        var self = new StoreInfo { Id = 7, Incarnation = 1 };
        var gone = new StoreInfo
        {
            Id = 9,
            Incarnation = ulong.MaxValue,
            PeerAddress = $"localhost:{((System.Net.IPEndPoint)lostPort.LocalEndpoint).Port}",
        };
        var hello = new Hello
        {
            ClusterId = cluster,
            FromStoreId = 7,
            FromIncarnation = 1,
            ToStoreId = 1,
            ProtocolVersion = Protocol.ProtocolVersion.Newest,
            NewestProtocol = Protocol.ProtocolVersion.Newest,
        };
        using IDuplexCall<StoreEnvelope, Welcome> call =
            await witness.OpenStreamAsync(PeerMethods.Exchange, false, first: null, Token);
        await call.WriteAsync(new StoreEnvelope { Hello = hello });
        await call.ReadAsync();
        await call.WriteAsync(new() { Life = 1, Heartbeat = new() { Info = self, KnownStores = { gone } } });

        await server.UntilAsync(async () =>
        {
            RpcException rejection = await Assert.ThrowsAsync<RpcException>(
                async () => await lost.CallUnaryAsync(Inspect, new(), cancellationToken: Token));
            Assert.Equal(StatusCode.PermissionDenied, rejection.StatusCode);
            return called.IsCompleted ? null : "the lost store is not called";
        });

        (await called).Dispose();

        GrpcChannel Connect(string certificate) => GrpcChannel.To(server.Options.PeerAddress, new GrpcChannelOptions
        {
            Tls = GrpcChannelTls.From(
                new CertificateFiles(new(_folder["ca.pem"], _folder[certificate]), TimeProvider.System)),
            ConnectTimeout = Timeout.InfiniteTimeSpan,
        });
    }

    /// <summary>Without an extended key usage, as plain openssl makes them.</summary>
    private void Issue(string file, string host, int days)
    {
        using var key = ECDsa.Create();
        var request = new CertificateRequest($"CN={host}", key, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        if (System.Net.IPAddress.TryParse(host, out System.Net.IPAddress? address))
        {
            names.AddIpAddress(address);
        }
        else
        {
            names.AddDnsName(host);
        }

        request.CertificateExtensions.Add(names.Build());
        using X509Certificate2 made = request.Create(
            _ca, DateTimeOffset.UtcNow.AddDays(-9), DateTimeOffset.UtcNow.AddDays(days), [1, 2, 3]);
        File.WriteAllText(_folder[file], $"{made.ExportCertificatePem()}\n{key.ExportPkcs8PrivateKeyPem()}\n");
    }
}
