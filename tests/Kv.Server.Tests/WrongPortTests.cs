using System.Net;
using Grpc.Core;
using Kv.Client;
using Kv.Client.Admin;
using Kv.Protocol.Raft.V1;
using Kv.Protocol.V1;
using Kv.Rpc;
using Kv.Rpc.Client;
using Kv.Server.Peer;

namespace Kv.Server.Tests;

/// <summary>The store has just bootstrapped alone, so a call from a store of another cluster would end it.</summary>
public sealed class WrongPortTests : IAsyncLifetime
{
    private const int Client = 0;
    private const int Peer = 1;
    private const int Http = 2;

    private static readonly string[] Names = ["client", "peer", "HTTP"];

    private readonly string[] _ports = TestPorts.Addresses(3);
    private readonly RunningServer _store;

    public WrongPortTests() => _store = new RunningServer("unused", _ports, "--engine", "memory");

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync() => await _store.PutAsync("a", "1");

    public ValueTask DisposeAsync() => _store.DisposeAsync();

    [Theory]
    [InlineData(Peer)]
    [InlineData(Http)]
    public async Task Clients_AtAnotherPort_AreToldTheClientPort(int port)
    {
        using var channel = GrpcChannel.To(_ports[port], new GrpcChannelOptions());
        await using var admin = new KvAdmin([_ports[port]], TimeSpan.FromMinutes(1));
        await using var client = new KvClient(
            new KvClientOptions { Seeds = [_ports[port]], OperationTimeout = TimeSpan.FromSeconds(1) });

        RpcException call = await Assert.ThrowsAsync<RpcException>(
            async () => await channel.CallUnaryAsync(RunningServer.Get, new GetRequest(), cancellationToken: Token));
        KvException status = await Assert.ThrowsAsync<KvException>(async () => await admin.ClusterStatusAsync(Token));

        Assert.Equal(StatusCode.Unimplemented, call.StatusCode);
        Assert.All([call.Detail, status.Message], text => AssertNames(text, port, Client));
        await _store.UntilAsync(async () =>
        {
            // On a busy machine the time can end before the store has responded.
            KvException get = await Assert.ThrowsAnyAsync<KvException>(
                async () => await client.GetTextAsync("a", cancellationToken: Token));
            return get.Message.Contains(call.Detail, StringComparison.Ordinal) ? null : get.Message;
        });
        Assert.Equal("1", await _store.GetAsync("a"));
    }

    [Theory]
    [InlineData(Client)]
    [InlineData(Http)]
    public async Task JoinAndInit_AtAnotherPort_AreToldThePeerPort(int port)
    {
        RunningServer.SkipWithoutRocksDb();
        using var folder = new TestFolder();
        string[] own = TestPorts.Addresses(7);
        await using var joining = new RunningServer(folder["joining"], own[..3], "--join", _ports[port]);
        await using var waiting = new RunningServer(folder["waiting"], own[3..6], "--wait-init");
        await using var admin = new KvAdmin([own[3]], TimeSpan.FromMinutes(1));

        // The third store is absent. Its name sorts last, so it does not coordinate.
        var init = new InitRequest { Founders = { own[4], _ports[port], own[6].Replace("127.0.0.1", "localhost") } };

        KvException rejected = await Assert.ThrowsAsync<KvException>(async () => await admin.InitAsync(init, Token));

        AssertNames(rejected.Message, port, Peer);
        string state = "";
        await joining.UntilAsync(async () =>
        {
            state = (await joining.HttpAsync("/readyz")).Body;
            return state.Contains("cannot join", StringComparison.Ordinal) ? null : state;
        });
        AssertNames(state, port, Peer);
    }

    [Theory]
    [InlineData(Client, "1.1")]
    [InlineData(Client, "2.0")]
    [InlineData(Peer, "1.1")]
    [InlineData(Peer, "2.0")]
    public async Task HttpRequest_AtAnotherPort_IsToldTheHttpPort(int port, string version)
    {
        using var http = new HttpClient
        {
            DefaultRequestVersion = Version.Parse(version),
            DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact,
        };

        using HttpResponseMessage response = await http.GetAsync(new Uri($"http://{_ports[port]}/readyz"), Token);

        Assert.Equal(HttpStatusCode.BadRequest, response.StatusCode);
        AssertNames(await response.Content.ReadAsStringAsync(Token), port, Http);
    }

    [Fact]
    public async Task Hello_ThatNamesNoStore_DoesNotEndTheStore()
    {
        using var channel = GrpcChannel.To(_ports[Peer], new GrpcChannelOptions());
        var first = new StoreEnvelope { Hello = new Hello { ClusterId = 7 } };
        using IDuplexCall<StoreEnvelope, Welcome> call =
            await channel.OpenStreamAsync(PeerMethods.Exchange, prefersFraming: true, first, Token);
        await Assert.ThrowsAsync<RpcException>(async () => await call.ReadAsync());

        // The loop that would end the store responds to this afterwards.
        await channel.CallUnaryAsync(PeerMethods.Inspect, new(), cancellationToken: Token);

        Assert.Equal(ExitCode.Stopped, await _store.StopAsync());
    }

    private void AssertNames(string text, int reached, int right)
    {
        Assert.Contains($"this is the {Names[reached]} port", text, StringComparison.Ordinal);
        Assert.Contains($"its {Names[right]} port {_ports[right].Split(':')[1]}", text, StringComparison.Ordinal);
    }
}
