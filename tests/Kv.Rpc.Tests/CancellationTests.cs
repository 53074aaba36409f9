using System.Net;
using System.Net.Sockets;
using Grpc.Core;
using Kv.Rpc.Client;
using Kv.Rpc.Tests.Proto;

namespace Kv.Rpc.Tests;

/// <summary>Deadlines, cancellation by either side, stopping servers and lost connections.</summary>
public sealed class CancellationTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);

    private static readonly GrpcChannelOptions Watched = new()
    {
        AcknowledgeTimeout = TimeSpan.FromSeconds(1),
        KeepAlivePingDelay = Timeout.InfiniteTimeSpan,
        KeepAlivePingTimeout = Timeout.InfiniteTimeSpan,
    };

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Deadline_Passes_ClientGetsDeadlineExceededAndTheHandlerIsCancelled()
    {
        await using EchoServer server = await EchoServer.StartAsync();
        GrpcChannel channel = server.Channel();

        // Connected before: the handler has to begin within the deadline.
        await channel.CallUnaryAsync(EchoMethods.Say, new EchoRequest(), cancellationToken: Token);
        Client.CallOptions options = new() { Timeout = TimeSpan.FromSeconds(2) };
        Task<EchoResponse> call = channel.CallUnaryAsync(
            EchoMethods.Say, new EchoRequest { Hang = true }, options, Token).AsTask();
        RpcException e = await Assert.ThrowsAsync<RpcException>(() => call);
        Assert.Equal((StatusCode.DeadlineExceeded, "the call did not end within 2000 ms"), (e.StatusCode, e.Detail));
        await server.Echo.Cancelled.Task.WaitAsync(Token);
    }

    [Fact]
    public async Task Deadline_PassesOnTheServerFirst_TheServerItselfAnswersDeadlineExceeded()
    {
        await using EchoServer server = await EchoServer.StartAsync();
        using RawRequest raw = new(server.Address);
        RawAnswer answer = await raw.SendAsync(
            "/kv.rpc.tests.Echo/Say", RawRequest.Frame(new EchoRequest { Hang = true }), [("grpc-timeout", "2000m")]);
        Assert.Equal("4", answer.GrpcStatus);
        await server.Echo.Cancelled.Task.WaitAsync(Token);
    }

    [Fact]
    public async Task Deadline_ThatTheServerReports_IsToldInTheSameWords()
    {
        await using EchoServer server = await EchoServer.StartAsync();
        var late = new EchoRequest { FailCode = (int)StatusCode.DeadlineExceeded, Text = "Deadline Exceeded" };
        RpcException e = await Assert.ThrowsAsync<RpcException>(async () => await server.Channel().CallUnaryAsync(
            EchoMethods.Say, late, new Client.CallOptions { Timeout = Patience }, Token));
        Assert.Equal((StatusCode.DeadlineExceeded, "the call did not end within 20000 ms"), (e.StatusCode, e.Detail));
    }

    [Fact]
    public async Task Deadline_AlreadyOver_IsDeadlineExceededAtOnce()
    {
        await using EchoServer server = await EchoServer.StartAsync();
        foreach (TimeSpan timeout in new[] { TimeSpan.Zero, TimeSpan.FromSeconds(-1) })
        {
            RpcException e = await Assert.ThrowsAsync<RpcException>(async () => await server.Channel().CallUnaryAsync(
                EchoMethods.Say, new EchoRequest { Hang = true }, new Client.CallOptions { Timeout = timeout }, Token));
            Assert.Equal(StatusCode.DeadlineExceeded, e.StatusCode);
        }
    }

    [Fact]
    public async Task Deadline_FarAway_IsNone()
    {
        await using EchoServer server = await EchoServer.StartAsync();
        Client.CallOptions options = new() { Timeout = TimeSpan.MaxValue };
        await server.Channel().CallUnaryAsync(EchoMethods.Say, new EchoRequest(), options, Token);
    }

    /// <summary>A data rate would be the whole connection's: after some seconds all its calls would end.</summary>
    [Fact]
    public async Task RequestBodyThatStalls_EndsWithItsDeadline_AndOtherCallsOfTheConnectionGoOn()
    {
        await using EchoServer server = await EchoServer.StartAsync();
        using HttpMessageInvoker connection = new(new SocketsHttpHandler());
        using var stalled = new StalledContent();
        Task<HttpResponseMessage> first = connection.SendAsync(Request(server, stalled, "7S"), Token);
        await stalled.Begun.WaitAsync(Token);
        while (!first.IsCompleted)
        {
            using var content = new ByteArrayContent(RawRequest.Frame(new EchoRequest()));
            using HttpResponseMessage answer = await connection.SendAsync(Request(server, content, "1M"), Token);
            await answer.Content.ReadAsByteArrayAsync(Token);
            Assert.Equal("0", answer.TrailingHeaders.GetValues("grpc-status").Single());
            await Task.Delay(250, Token);
        }

        using HttpResponseMessage late = await first;
        Assert.Equal("4", late.Headers.GetValues("grpc-status").Single());
    }

    [Fact]
    public async Task Cancel_ByTheCaller_EndsTheCallHereAndTheHandlerThere()
    {
        await using EchoServer server = await EchoServer.StartAsync();
        using CancellationTokenSource source = CancellationTokenSource.CreateLinkedTokenSource(Token);
        Task<EchoResponse> call = server.Channel().CallUnaryAsync(
            EchoMethods.Say, new EchoRequest { Hang = true }, cancellationToken: source.Token).AsTask();
        await server.Echo.Hanging.Task.WaitAsync(Token);
        await source.CancelAsync();
        RpcException e = await Assert.ThrowsAsync<RpcException>(() => call);
        Assert.Equal(StatusCode.Cancelled, e.StatusCode);
        await server.Echo.Cancelled.Task.WaitAsync(Token);
    }

    [Fact]
    public async Task Cancel_BeforeTheCall_IsCancelled()
    {
        await using EchoServer server = await EchoServer.StartAsync();
        RpcException e = await Assert.ThrowsAsync<RpcException>(async () => await server.Channel().CallUnaryAsync(
            EchoMethods.Say, new EchoRequest(), cancellationToken: new CancellationToken(canceled: true)));
        Assert.Equal(StatusCode.Cancelled, e.StatusCode);
    }

    [Fact]
    public async Task Dispose_OfAnOpenDuplexCall_CancelsTheHandler()
    {
        await using EchoServer server = await EchoServer.StartAsync();
        var call = server.Channel().OpenDuplex(EchoMethods.Chat, Token);
        await call.WriteAsync(new EchoRequest { Hang = true });
        await server.Echo.Hanging.Task.WaitAsync(Token);
        call.Dispose();
        call.Dispose();
        await server.Echo.Cancelled.Task.WaitAsync(Token);
    }

    [Fact]
    public async Task ServerStops_OpenDuplexCall_EndsWithUnavailableAtOnce()
    {
        await using EchoServer server = await EchoServer.StartAsync();
        using var call = server.Channel().OpenDuplex(EchoMethods.Chat, Token);
        await call.WriteAsync(new EchoRequest());
        Assert.NotNull(await call.ReadAsync());

        // A server that waited for the call would stop only after the host's shutdown timeout of 30 s.
        Task stopping = server.StopAsync(Token).WaitAsync(Patience, Token);
        RpcException e = await Assert.ThrowsAsync<RpcException>(async () => await call.ReadAsync());
        Assert.Equal(StatusCode.Unavailable, e.StatusCode);
        await stopping;
    }

    [Fact]
    public async Task Connect_NobodyListens_IsUnavailable()
    {
        using Socket unused = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        unused.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        using GrpcChannel channel = new(new Uri($"http://{unused.LocalEndPoint}"));
        RpcException e = await Assert.ThrowsAsync<RpcException>(
            async () => await channel.CallUnaryAsync(EchoMethods.Say, new EchoRequest(), cancellationToken: Token));
        Assert.Equal(StatusCode.Unavailable, e.StatusCode);
        string refused = new SocketException((int)SocketError.ConnectionRefused).Message;
        Assert.Equal($"{unused.LocalEndPoint}: cannot connect: {refused}", e.Detail);
        using GrpcDuplexCall<EchoRequest, EchoResponse> call = channel.OpenDuplex(EchoMethods.Chat, Token);
        e = await Assert.ThrowsAsync<RpcException>(async () => await call.OpenAsync());
        Assert.Equal(StatusCode.Unavailable, e.StatusCode);
    }

    /// <summary>As with a machine that is gone: a port whose queue is full drops what asks for a connection.</summary>
    [Fact]
    public async Task Connect_NobodyAnswers_IsUnavailable_AndNothingWasSent()
    {
        using Socket port = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        port.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        port.Listen(0);
        using Socket waiting = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        await waiting.ConnectAsync(port.LocalEndPoint!, Token);
        using GrpcChannel channel = new(
            new Uri($"http://{port.LocalEndPoint}"), new() { ConnectTimeout = TimeSpan.FromMilliseconds(200) });

        RpcException ofCall = await Assert.ThrowsAsync<RpcException>(
            async () => await channel.CallUnaryAsync(EchoMethods.Say, new EchoRequest(), cancellationToken: Token));
        using GrpcDuplexCall<EchoRequest, EchoResponse> call = channel.OpenDuplex(EchoMethods.Chat, Token);
        RpcException ofStream = await Assert.ThrowsAsync<RpcException>(async () => await call.OpenAsync());

        Assert.All([ofCall, ofStream], e =>
        {
            Assert.Equal(
                (StatusCode.Unavailable, $"{port.LocalEndPoint}: cannot connect: no response in time"),
                (e.StatusCode, e.Detail));
            Assert.Equal(
                HttpRequestError.ConnectionError,
                Assert.IsType<HttpRequestException>(e.InnerException).HttpRequestError);
        });
    }

    [Fact]
    public async Task Connect_ByName_TriesItsAddresses()
    {
        await using EchoServer server = await EchoServer.StartAsync();
        using GrpcChannel known = new(new Uri($"http://localhost:{server.EndPoint.Port}"));
        await known.CallUnaryAsync(EchoMethods.Say, new EchoRequest(), cancellationToken: Token);
    }

    [Fact]
    public async Task Connect_ToAServerThatNeverAnswers_EndsWithTheDeadline()
    {
        using Socket silent = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        silent.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        silent.Listen();
        using GrpcChannel channel = new(new Uri($"http://{silent.LocalEndPoint}"));
        Client.CallOptions options = new() { Timeout = TimeSpan.FromMilliseconds(150) };
        RpcException e = await Assert.ThrowsAsync<RpcException>(
            async () => await channel.CallUnaryAsync(EchoMethods.Say, new EchoRequest(), options, Token));
        Assert.Equal(StatusCode.DeadlineExceeded, e.StatusCode);
    }

    [Fact]
    public async Task Connection_Lost_CallsEndWithUnavailableAndTheNextOneConnectsAnew()
    {
        await using EchoServer server = await EchoServer.StartAsync();
        using CuttableProxy proxy = new(server.EndPoint);
        using GrpcChannel channel = new(new Uri($"http://{proxy.EndPoint}"));
        using var call = channel.OpenDuplex(EchoMethods.Chat, Token);
        await call.WriteAsync(new EchoRequest());
        Assert.NotNull(await call.ReadAsync());
        proxy.CutAll();
        RpcException e = await Assert.ThrowsAsync<RpcException>(async () => await call.ReadAsync());
        Assert.Equal(StatusCode.Unavailable, e.StatusCode);
        EchoResponse response = await channel.CallUnaryAsync(
            EchoMethods.Say, new EchoRequest { Text = "again" }, cancellationToken: Token);
        Assert.Equal("again", response.Text);
    }

    [Fact]
    public async Task Connection_GoesSilent_KeepAliveEndsTheCallWithUnavailable()
    {
        await using EchoServer server = await EchoServer.StartAsync();
        using CuttableProxy proxy = new(server.EndPoint);
        GrpcChannelOptions options = new()
        {
            KeepAlivePingDelay = TimeSpan.FromSeconds(1),
            KeepAlivePingTimeout = TimeSpan.FromSeconds(1),
        };
        using GrpcChannel channel = new(new Uri($"http://{proxy.EndPoint}"), options);
        using var call = channel.OpenDuplex(EchoMethods.Chat, Token);
        await call.WriteAsync(new EchoRequest());
        Assert.NotNull(await call.ReadAsync());
        proxy.HoldAll();
        RpcException e = await Assert.ThrowsAsync<RpcException>(
            async () => await call.ReadAsync().AsTask().WaitAsync(Token));
        Assert.Equal(StatusCode.Unavailable, e.StatusCode);
    }

    /// <summary>More is sent than the buffers on the way take, or little: then nobody waits to write.</summary>
    [Theory]
    [InlineData(3_000_000)]
    [InlineData(10)]
    public async Task Connection_WhoseOtherMachineIsGone_IsClosedWithoutAnyPing(int bytes)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "connections are watched on Linux only");
        await using EchoServer server = await EchoServer.StartAsync();
        using CuttableProxy proxy = new(server.EndPoint);
        using GrpcChannel channel = new(new Uri($"http://{proxy.EndPoint}"), Watched);
        using var call = channel.OpenDuplex(EchoMethods.Chat, Token);
        await call.WriteAsync(new EchoRequest());
        Assert.NotNull(await call.ReadAsync());
        proxy.DropAll();

        RpcException e = await Assert.ThrowsAsync<RpcException>(async () =>
        {
            var last = new EchoRequest { Text = new string('x', bytes) };
            await call.WriteAsync(last).AsTask().WaitAsync(Token);
            await call.ReadAsync().AsTask().WaitAsync(Token);
        });
        Assert.Equal(StatusCode.Unavailable, e.StatusCode);
    }

    [Fact]
    public async Task Connection_WhoseOtherSideIsPaused_GoesOnWhenItDoes()
    {
        await using EchoServer server = await EchoServer.StartAsync(
            port => port with { ReceiveMessageBytesMax = 64 * 1024 * 1024 });
        using CuttableProxy proxy = new(server.EndPoint);
        using GrpcChannel channel = new(new Uri($"http://{proxy.EndPoint}"), Watched);
        using var call = channel.OpenDuplex(EchoMethods.Chat, Token);
        await call.WriteAsync(new EchoRequest());
        Assert.NotNull(await call.ReadAsync());
        proxy.Pause();
        Task writing = call.WriteAsync(new EchoRequest { Text = new string('x', 15_000_000), Count = 1 }).AsTask();
        await Task.Delay(4 * Watched.AcknowledgeTimeout!.Value, Token);
        Assert.False(writing.IsCompleted);

        proxy.Resume();

        await writing.WaitAsync(Token);
        Assert.Equal(StatusCode.ResourceExhausted, (await Assert.ThrowsAsync<RpcException>(
            async () => await call.ReadAsync().AsTask().WaitAsync(Token))).StatusCode);
    }

    private static HttpRequestMessage Request(EchoServer server, HttpContent content, string timeout)
    {
        content.Headers.TryAddWithoutValidation("content-type", "application/grpc");
        HttpRequestMessage request = new(HttpMethod.Post, new Uri(server.Address, "/kv.rpc.tests.Echo/Say"))
        {
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Content = content,
        };
        request.Headers.TryAddWithoutValidation("te", "trailers");
        request.Headers.TryAddWithoutValidation("grpc-timeout", timeout);
        return request;
    }

    /// <summary>The beginning of a message, and then nothing.</summary>
    private sealed class StalledContent : HttpContent
    {
        private readonly TaskCompletionSource _begun = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task Begun => _begun.Task;

        protected override async Task SerializeToStreamAsync(Stream stream, TransportContext? context)
        {
            await stream.WriteAsync(new byte[] { 0, 0, 0, 1, 0, 1, 2, 3 });
            await stream.FlushAsync();
            _begun.SetResult();
            await Task.Delay(Patience);
        }

        protected override bool TryComputeLength(out long length)
        {
            length = 0;
            return false;
        }
    }
}
