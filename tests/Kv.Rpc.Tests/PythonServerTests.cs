using Google.Protobuf;
using Grpc.Core;
using Kv.Rpc.Client;
using Kv.Rpc.Tests.Proto;

namespace Kv.Rpc.Tests;

/// <summary>Our client against a foreign server, python's grpcio.</summary>
public sealed class PythonServerTests(PythonServerTests.Peer peer) : IClassFixture<PythonServerTests.Peer>
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Unary_PayloadsOfManySizes_ComeBackWhole()
    {
        foreach (int size in new[] { 0, 1, 20_000, 1_000_000 })
        {
            EchoRequest request = new() { Text = "é", Payload = ByteString.CopyFrom(new byte[size]) };
            EchoResponse response = await peer.Channel.CallUnaryAsync(
                EchoMethods.Say, request, cancellationToken: Token);
            Assert.Equal(("é", size), (response.Text, response.Payload.Length));
        }
    }

    [Fact]
    public async Task Duplex_InTurnAndThenEnded_KeepsItsOrder()
    {
        using var call = peer.Channel.OpenDuplex(EchoMethods.Chat, Token);
        for (int i = 0; i < 20; i++)
        {
            await call.WriteAsync(new EchoRequest { Text = $"{i}" });
            Assert.Equal($"{i}", (await call.ReadAsync())?.Text);
        }

        await call.CompleteRequestsAsync();
        Assert.Null(await call.ReadAsync());
    }

    [Fact]
    public async Task Status_EveryCode_ArrivesWithItsText()
    {
        for (int code = 1; code <= 16; code++)
        {
            EchoRequest request = new() { FailCode = code, Text = "why é %" };
            RpcException e = await FailAsync(request);
            Assert.Equal(((StatusCode)code, "why é %"), (e.StatusCode, e.Detail));
        }
    }

    [Fact]
    public async Task Handler_Crashes_IsUnknown() =>
        Assert.Equal(StatusCode.Unknown, (await FailAsync(new EchoRequest { Crash = true })).StatusCode);

    [Fact]
    public async Task Message_OverTheServersLimit_IsResourceExhausted()
    {
        EchoRequest request = new() { Payload = ByteString.CopyFrom(new byte[5 * 1024 * 1024]) };
        Assert.Equal(StatusCode.ResourceExhausted, (await FailAsync(request)).StatusCode);
    }

    [Fact]
    public async Task Response_OverOurLimit_IsResourceExhausted()
    {
        EchoRequest request = new() { ResponseBytes = 5 * 1024 * 1024 };
        Assert.Equal(StatusCode.ResourceExhausted, (await FailAsync(request)).StatusCode);
    }

    [Fact]
    public async Task Deadline_Passes_IsDeadlineExceeded()
    {
        Client.CallOptions options = new() { Timeout = TimeSpan.FromMilliseconds(200) };
        RpcException e = await Assert.ThrowsAsync<RpcException>(async () => await peer.Channel.CallUnaryAsync(
            EchoMethods.Say, new EchoRequest { Hang = true, Text = "deadline" }, options, Token));
        Assert.Equal(StatusCode.DeadlineExceeded, e.StatusCode);
    }

    [Fact]
    public async Task Dispose_OfAnOpenDuplexCall_CancelsTheHandler()
    {
        using var call = peer.Channel.OpenDuplex(EchoMethods.Chat, Token);
        await call.WriteAsync(new EchoRequest { Hang = true, Text = "dispose" });
        await UntilAsync("dispose", state: 1);
        call.Dispose();
        await UntilAsync("dispose", state: 2);
    }

    private Task UntilAsync(string text, int state) => Wait.UntilAsync(async () =>
    {
        EchoRequest question = new() { Text = $"state of {text}" };
        int seen = (await peer.Channel.CallUnaryAsync(EchoMethods.Say, question, cancellationToken: Token)).Index;
        return seen == state ? null : $"the state is {seen}, not {state}";
    });

    private async Task<RpcException> FailAsync(EchoRequest request) => await Assert.ThrowsAsync<RpcException>(
        async () => await peer.Channel.CallUnaryAsync(EchoMethods.Say, request, cancellationToken: Token));

    /// <summary>One python server and one channel to it for the whole class.</summary>
    public sealed class Peer : IAsyncLifetime
    {
        private ForeignPeer? _python;
        private GrpcChannel? _channel;

        public GrpcChannel Channel
        {
            get
            {
                OptionalTool.Require(_channel is not null, ForeignPeer.PythonMissing);
                return _channel;
            }
        }

        public async ValueTask InitializeAsync()
        {
            if (ForeignPeer.PythonMissing is not null)
            {
                return;
            }

            _python = await ForeignPeer.StartPythonAsync("peer_server.py");
            _channel = new GrpcChannel(new Uri($"http://127.0.0.1:{await _python.ReadLineAsync()}"));
        }

        public ValueTask DisposeAsync()
        {
            _channel?.Dispose();
            _python?.Dispose();
            return ValueTask.CompletedTask;
        }
    }
}
