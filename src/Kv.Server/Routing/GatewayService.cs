using Grpc.Core;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Server.Client;
using Kv.Server.Ports;

namespace Kv.Server.Routing;

/// <summary>kv.v1.Gateway: the data API on any store, with every failure as a status.</summary>
internal sealed class GatewayService(Router router) : Gateway.GatewayBase
{
    /// <summary>The store stops retrying so long before the deadline, so that the caller learns the reason.</summary>
    private const double MarginMsMax = 250;

    public GrpcService Bind() => new(Gateway.Descriptor, binder => Gateway.BindService(binder, this));

    public override async Task<GetResponse> Get(GetRequest request, ServerCallContext context) => UnaryMessages.ToGet(
        await RunAsync("get", request.Context, context, call => call.GetAsync(UnaryMessages.Of(request))));

    public override Task<MultiGetResponse> MultiGet(MultiGetRequest request, ServerCallContext context) =>
        RunAsync("multi_get", request.Context, context, call => call.MultiGetAsync(request));

    public override Task<ScanResponse> Scan(ScanRequest request, ServerCallContext context) =>
        RunAsync("scan", request.Context, context, call => call.ScanAsync(request));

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
        RunAsync("watch", routing: null, context, async call =>
        {
            await call.WatchAsync(request, responseStream.WriteAsync, context.CancellationToken);
            return true;
        });

    private async Task<WriteResponse> WriteAsync(
        string operation, object? routing, ServerCallContext context, IList<Mutation> mutations) =>
        UnaryMessages.ToWrite(await RunAsync(operation, routing, context, call => call.WriteAsync(mutations)));

    private async Task<T> RunAsync<T>(
        string operation, object? routing, ServerCallContext context, Func<RoutedCall, ValueTask<T>> run)
    {
        using var call = new RoutedCall(
            router, (context as StreamContext)?.Http ?? context.GetHttpContext(), "grpc", operation,
            context.CancellationToken);
        if (context.Deadline != DateTime.MaxValue)
        {
            double left = (context.Deadline - router.Clock.GetUtcNow().UtcDateTime).TotalMilliseconds;
            call.TimeoutMs = (int)Math.Clamp(left - Math.Min(left / 10, MarginMsMax), 1, RoutedCall.TimeoutMsMax);
        }

        try
        {
            return routing is null ? await run(call) : throw GatewayException.Invalid(
                "context and identity are for kv.v1.Kv; here the header idempotency-key makes a retry safe");
        }
        catch (Exception cause) when (GatewayException.From(cause) is { } failure)
        {
            call.OnFailure(failure.Kind);
            var trailers = new Metadata { { "kv-error", RequestNames.Of(failure.Kind) } };
            if (failure.RetryAfterMs > 0)
            {
                trailers.Add("grpc-retry-pushback-ms", $"{failure.RetryAfterMs}");
            }

            if (failure.UnixMs > 0)
            {
                trailers.Add("kv-time", $"{failure.UnixMs}");
            }

            throw Refusal.Of(failure.Status.Grpc, failure.Message, trailers);
        }
    }
}
