using System.Net;
using Google.Protobuf;
using Kv.Base;
using Kv.Protocol.V1;
using Kv.Rpc;
using Kv.Rpc.Client;
using Kv.Server.Client;
using Kv.Server.Options;
using Kv.Server.Ports;
using Kv.Store.Requests;
using Microsoft.Extensions.Logging.Abstractions;

namespace Kv.Server.Tests;

public sealed class CallMemoryTests : IAsyncLifetime
{
    private const int Mebi = 1 << 20;

    private static readonly GrpcMethod<PipelineRequest, PipelineResponse> Pipeline =
        new(KvReflection.Descriptor.Services[0], "Pipeline");

    private readonly FakeDoor _door = new();
    private readonly CallMemory _memory = new(requestBytesMax: Mebi, responseBytesMax: Mebi);
    private readonly StoreClient _client = new(new ServerOptions(), NullLoggerFactory.Instance);
    private GrpcListener _listener = null!;
    private GrpcChannel _channel = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        var door = new DoorSwitch();
        door.Open(_door, new ClusterId(1));
        var port = new GrpcPort
        {
            EndPoint = new IPEndPoint(IPAddress.Loopback, 0),
            Services =
                [new KvService(door, new(), _memory, _client, Observers.Idle, () => null, Observers.Anybody).Bind()],
            Memory = _memory,
            StreamWindowBytes = 128 * 1024,
        };
        _listener = await GrpcListener.StartAsync(port, NullLoggerFactory.Instance, Token);
        _channel = GrpcChannel.To($"{_listener.BoundEndPoint}", new GrpcChannelOptions());
    }

    public async ValueTask DisposeAsync()
    {
        _channel.Dispose();
        await _listener.DisposeAsync();
        await _client.DisposeAsync();
        _memory.Dispose();
    }

    [Fact]
    public async Task LargePut_OverTheBudget_IsBusyUnread_AndSmallOnesPass()
    {
        _door.Holds = true;
        Task<WriteResponse> first = PutAsync(Mebi);
        (Request Request, IResponseSink Sink) held = default;
        await Wait.UntilAsync(() => _door.Held.TryDequeue(out held));
        _door.Holds = false;

        Assert.NotNull((await PutAsync(Mebi)).RegionError.ServerIsBusy);
        Assert.Null((await PutAsync(100)).RegionError);

        held.Sink!.OnResponse(_door.Answer(held.Request!));
        Assert.Null((await first).RegionError);
        await Wait.UntilAsync(async () => (await PutAsync(Mebi)).RegionError?.Message);
    }

    [Fact]
    public async Task LargeResponses_OverTheBudget_AreBusy_UntilTheEarlierOnesAreSent()
    {
        _door.ValueBytes = Mebi;
        var large = new Response { Get = new GetResult() };
        using GrpcDuplexCall<PipelineRequest, PipelineResponse> stream = _channel.OpenDuplex(Pipeline, Token);

        using (_memory.Reserve(large, Mebi).Reservation)
        {
            Assert.NotNull((await GetAsync()).Error.ServerIsBusy);
            Assert.Null(_memory.Reserve(new Response { Write = new WriteResult() }, Mebi).Response.Error);
        }

        for (int i = 0; i < 3; i++)
        {
            await Wait.UntilAsync(async () => (await GetAsync()).Error?.Message);
            await Wait.UntilAsync(async () => (await _channel.CallUnaryAsync(
                RunningServer.Get, new GetRequest { Key = Bytes(1) }, cancellationToken: Token)).RegionError?.Message);
        }

        async Task<Response> GetAsync()
        {
            await stream.WriteAsync(
                new PipelineRequest { Requests = { new Request { Id = 1, Get = new GetCommand { Key = Bytes(1) } } } });
            return Assert.Single((await stream.ReadAsync())!.Responses);
        }
    }

    private static ByteString Bytes(int count) => ByteString.CopyFrom(new byte[count]);

    private Task<WriteResponse> PutAsync(int bytes) => _channel.CallUnaryAsync(
        RunningServer.Put, new PutRequest { Key = Bytes(1), Value = Bytes(bytes) }, cancellationToken: Token).AsTask();
}
