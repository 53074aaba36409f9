using Grpc.Core;
using Kv.Protocol.V1;
using Kv.Server.Client;
using Kv.Server.Ports;
using Microsoft.AspNetCore.Http;

namespace Kv.Server.Routing;

/// <summary>kv.v1.Gateway: the data API on any store, with every failure as a status.</summary>
internal sealed class GatewayService(Router router) : Gateway.GatewayBase
{
    public GrpcService Bind() => new(Gateway.Descriptor, binder => Gateway.BindService(binder, this));

    public override async Task<GetResponse> Get(GetRequest request, ServerCallContext context) => UnaryMessages.ToGet(
        await RunAsync("get", request.Context, context, call => call.GetAsync(UnaryMessages.Of(request))));

    public override Task<MultiGetResponse> MultiGet(MultiGetRequest request, ServerCallContext context) =>
        RunAsync("multi_get", request.Context, context, call => call.MultiGetAsync(request));

    public override async Task<ScanResponse> Scan(ScanRequest request, ServerCallContext context) =>
        (await RunAsync("scan", request.Context, context, call => call.ScanAsync(request))).ToMessage();

    public override Task ScanStream(
        ScanRequest request, IServerStreamWriter<ScanResponse> responseStream, ServerCallContext context) =>
        RunAsync("scan_stream", request.Context, context, async call =>
        {
            call.TimeoutMs = Math.Min(call.TimeoutMs, RoutedCall.TimeoutMsDefault);
            await call.StreamAsync(request, request.Limit == 0 ? long.MaxValue : request.Limit, page =>
            {
                Task sending = responseStream.WriteAsync(page.ToMessage(), context.CancellationToken);
                return call.Port.AwaitClientAsync(new ValueTask(sending)).AsTask();
            });
            return true;
        });

    public override Task<CountResponse> Count(CountRequest request, ServerCallContext context) =>
        RunAsync("count", routing: null, context, call => call.CountAsync(request));

    public override Task<MultiWriteResponse> MultiWrite(MultiWriteRequest request, ServerCallContext context) =>
        RunAsync("multi_write", routing: null, context, call => call.MultiWriteAsync(request.Mutations));

    public override Task<WriteResponse> Put(PutRequest request, ServerCallContext context) => WriteAsync(
        "put", (object?)request.Context ?? request.Identity, context,
        [new() { Key = request.Key, Value = request.Value }]);

    public override Task<WriteResponse> Delete(DeleteRequest request, ServerCallContext context) => WriteAsync(
        "delete", (object?)request.Context ?? request.Identity, context,
        [new() { Kind = MutationKind.Delete, Key = request.Key }]);

    public override Task<WriteResponse> Write(WriteRequest request, ServerCallContext context) =>
        WriteAsync("write", (object?)request.Context ?? request.Identity, context, request.Mutations);

    public override Task<TransactResponse> Transact(TransactRequest request, ServerCallContext context) =>
        RunAsync("transact", routing: null, context, call => call.TransactAsync(request.Mutations));

    public override Task Watch(
        WatchRequest request, IServerStreamWriter<WatchResponse> responseStream, ServerCallContext context) =>
        router.WatchAsync(request, responseStream, context);

    public override Task Multiplex(
        MultiplexRequest request, IServerStreamWriter<MultiplexResponse> responseStream, ServerCallContext context)
    {
        HttpContext http = ((StreamContext)context).Http;
        var calls = new MultiplexedCalls<Response>(
            router, http, "grpc", router.TimeoutMsOf(context, http), context.CancellationToken);
        return calls.RunAsync([.. request.Calls.Select(ToCall)], ready => responseStream.WriteAsync(
            new MultiplexResponse { Results = { ready.Select(ToMessage) } }, context.CancellationToken));
    }

    private static GatewayException RoutingRejection() => GatewayException.Invalid(
        "context and identity are for kv.v1.Kv; here the header idempotency-key makes a retry safe");

    private static IndependentCall<Response> ToCall(MultiplexedCall asked) =>
        new(asked.Get is null ? "write" : "get", async call =>
        {
            Response response = await ExecuteAsync(call, asked);
            return (response, response.CalculateSize());
        })
        {
            IdempotencyKey = asked.IdempotencyKey is "" ? null : asked.IdempotencyKey,
            FirstSent = asked.FirstSent is "" ? null : asked.FirstSent,
        };

    private static ValueTask<Response> ExecuteAsync(RoutedCall call, MultiplexedCall asked) => asked switch
    {
        { Get: { Context: null } get } => call.GetAsync(UnaryMessages.Of(get)),
        { Write: { Context: null, Identity: null } write } => call.WriteAsync(write.Mutations),
        { Get: null, Write: null } => throw GatewayException.Invalid("the call is neither a get nor a write"),
        _ => throw RoutingRejection(),
    };

    private static MultiplexedResult ToMessage(CallResult<Response> result) => result switch
    {
        { Failure: { } failure } => new()
        {
            Index = (uint)result.Index,
            Failure = new CallFailure
            {
                Message = StatusText.Cut(failure.Message),
                Trailers = { failure.ToRpc().Trailers.ToDictionary(static one => one.Key, static one => one.Value) },
            },
        },
        { Result.Get: not null } => new() { Index = (uint)result.Index, Get = UnaryMessages.ToGet(result.Result) },
        _ => new() { Index = (uint)result.Index, Write = UnaryMessages.ToWrite(result.Result!) },
    };

    private async Task<WriteResponse> WriteAsync(
        string operation, object? routing, ServerCallContext context, IList<Mutation> mutations) =>
        UnaryMessages.ToWrite(await RunAsync(operation, routing, context, call => call.WriteAsync(mutations)));

    private Task<T> RunAsync<T>(
        string operation, object? routing, ServerCallContext context, Func<RoutedCall, ValueTask<T>> run) =>
        router.RunAsync(operation, context, routing is null ? run : static _ => throw RoutingRejection());
}
