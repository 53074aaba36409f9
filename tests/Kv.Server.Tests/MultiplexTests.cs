using Google.Protobuf;
using Grpc.Core;
using Kv.Protocol.V1;
using Kv.Server.Routing;

namespace Kv.Server.Tests;

public sealed class MultiplexTests(HttpApiTests.Store store) : IClassFixture<HttpApiTests.Store>
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task CallThatWaitsForAnIntent_DelaysNoOther()
    {
        await HoldAsync("held");
        using var stream = Open([Get("held"), Get("free")]);

        Assert.True(await stream.ResponseStream.MoveNext(Token));

        MultiplexedResult first = Assert.Single(stream.ResponseStream.Current.Results);
        Assert.Equal((1u, false), (first.Index, first.Get.Found));
    }

    [Fact]
    public async Task MalformedCalls_FailAlone()
    {
        using var stream = Open([new(), new() { Write = new() }, new() { Get = new() { Context = new() } }, Get("k")]);

        var results = await stream.ResponseStream.ReadAllAsync(Token).SelectMany(one => one.Results).ToListAsync(Token);

        Assert.Equal(
            ["invalid", "invalid", "invalid", null],
            results.OrderBy(one => one.Index).Select(one => one.Failure?.Trailers["kv-error"]));
    }

    [Theory]
    [InlineData(0, "other", "1 to 64")]
    [InlineData(MultiplexedCalls.CallsMax + 1, "other", "1 to 64")]
    [InlineData(1, "idempotency-key", "each call")]
    public async Task MalformedRequest_IsRejectedWhole(int count, string header, string reason)
    {
        using var stream = Open(Enumerable.Repeat(Get("k"), count), [new(header, "1")]);

        RpcException error = await Assert.ThrowsAsync<RpcException>(() => stream.ResponseStream.MoveNext(Token));

        Assert.Equal("invalid", error.Trailers.GetValue("kv-error"));
        Assert.Contains(reason, error.Status.Detail);
    }

    private static MultiplexedCall Get(string key) => new() { Get = new() { Key = ByteString.CopyFromUtf8(key) } };

    private AsyncServerStreamingCall<MultiplexResponse> Open(IEnumerable<MultiplexedCall> all, Metadata? headers = null)
    {
        var method = new Method<MultiplexRequest, MultiplexResponse>(
            MethodType.ServerStreaming, "kv.v1.Gateway", "Multiplex",
            new(MessageExtensions.ToByteArray, MultiplexRequest.Parser.ParseFrom),
            new(MessageExtensions.ToByteArray, MultiplexResponse.Parser.ParseFrom));
        return store.Server.Channel.Invoker.AsyncServerStreamingCall(
            method, null, new(headers), new MultiplexRequest { Calls = { all } });
    }

    private async Task HoldAsync(string key)
    {
        ulong now = (ulong)DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() * 1_000;
        var hold = new TransactionStep
        {
            Kind = StepKind.Hold,
            Transaction = new() { Session = ByteString.CopyFromUtf8("sixteen letters."), Sequence = 1, Stamp = now },
            Key = ByteString.CopyFromUtf8("z"),
            PatienceMs = 10_000,
            Mutations = { new Mutation { Key = ByteString.CopyFromUtf8(key) } },
        };
        hold.Identity = new WriteIdentity { Session = hold.Transaction.Session, Sequence = 2, Stamp = now };
        using var pipeline = await store.Server.Channel.OpenStreamAsync(
            new Rpc.GrpcMethod<PipelineRequest, PipelineResponse>(KvReflection.Descriptor.Services[0], "Pipeline"),
            false, first: null, Token);
        await Wait.UntilAsync(async () =>
        {
            await pipeline.WriteAsync(new PipelineRequest { Requests = { new Request { Id = 1, Step = hold } } });
            return (await pipeline.ReadAsync())!.Responses.Single().Error?.Message;
        });
    }
}
