// Owns kv.v1.Kv on the client port: thin adapters over the store's door. What a client did wrong is INVALID_ARGUMENT
// with one line; everything else a store can answer is data (region_error), because clients repair it.
using Grpc.Core;
using Kv.Placement.Driver;
using Kv.Protocol.Access;
using Kv.Protocol.V1;
using Kv.Server.Access;
using Kv.Server.Options;
using Kv.Server.Ports;
using Kv.Server.Requests;
using Kv.Server.Routing;
using Kv.Store.Access;

namespace Kv.Server.Client;

internal sealed partial class KvService(
    DoorSwitch door, ServerOptions options, CallMemory memory, StoreClient client, RequestObserver observer,
    Func<PlacementDriver?> placement, Callers callers)
    : Protocol.V1.Kv.KvBase
{
    /// <summary>Pages of routes waiting for one watcher before it counts as too slow.</summary>
    private const int WatchPagesWaitingMax = 256;

    public GrpcService Bind() => new(
        KvReflection.Descriptor.Services[0], binder => Protocol.V1.Kv.BindService(binder, this));

    public override async Task<GetResponse> Get(GetRequest call, ServerCallContext context) =>
        UnaryMessages.ToGet(await SubmitAsync(UnaryMessages.Of(call), call.Context, context));

    public override async Task<MultiGetResponse> MultiGet(MultiGetRequest call, ServerCallContext context)
    {
        Response response = await SubmitAsync(new Request { MultiGet = call }, call.Context, context);
        if (response.ResultCase != Response.ResultOneofCase.MultiGet)
        {
            return new MultiGetResponse { RegionError = response.Error, RegionTime = response.RegionTime };
        }

        response.MultiGet.RegionTime = response.RegionTime;
        return response.MultiGet;
    }

    public override Task<WriteResponse> Put(PutRequest call, ServerCallContext context)
    {
        var mutation = new Mutation { Kind = MutationKind.Put, Key = call.Key, Value = call.Value };
        return SubmitWriteAsync([mutation], call.Identity, firstIndex: 0, call.Context, context);
    }

    public override Task<WriteResponse> Delete(DeleteRequest call, ServerCallContext context)
    {
        var mutation = new Mutation { Kind = MutationKind.Delete, Key = call.Key };
        return SubmitWriteAsync([mutation], call.Identity, firstIndex: 0, call.Context, context);
    }

    public override Task<WriteResponse> Write(WriteRequest call, ServerCallContext context) =>
        SubmitWriteAsync(call.Mutations, call.Identity, call.FirstIndex, call.Context, context);

    private async Task<WriteResponse> SubmitWriteAsync(
        IEnumerable<Mutation> mutations,
        WriteIdentity? identity,
        uint firstIndex,
        RegionContext? region,
        ServerCallContext context)
    {
        var request = new Request { Write = new WriteCommand { Identity = identity, FirstIndex = firstIndex } };
        request.Write.Mutations.AddRange(mutations);
        return UnaryMessages.ToWrite(await SubmitAsync(request, region, context));
    }

    public override async Task<ScanResponse> Scan(ScanRequest call, ServerCallContext context)
    {
        Response response = await SubmitAsync(new Request { Scan = call }, call.Context, context);
        if (response.ResultCase != Response.ResultOneofCase.Scan)
        {
            return new ScanResponse { RegionError = response.Error, RegionTime = response.RegionTime };
        }

        response.Scan.RegionTime = response.RegionTime;
        return response.Scan;
    }

    public override Task Watch(
        WatchRequest call, IServerStreamWriter<WatchResponse> writer, ServerCallContext context) =>
        RoutedWatch.RunAsync(client, memory, UserOf(context), call, writer.WriteAsync, context.CancellationToken);

    public override async Task<RoutesResponse> Routes(RoutesRequest call, ServerCallContext context)
    {
        Response response = await SubmitAsync(new Request { Routes = call }, region: null, context);
        RoutesResponse routes = response.ResultCase == Response.ResultOneofCase.Routes
            ? response.Routes
            : new RoutesResponse { RegionError = response.Error };
        CheckInput(routes.RegionError);
        return routes;
    }

    public override async Task WatchRoutes(
        RoutesRequest call, IServerStreamWriter<RoutesResponse> writer, ServerCallContext context)
    {
        Caller user = UserOf(context);
        CallGuard.Require(user.Admit(new Request { Routes = call }));
        if (placement() is not { } driver)
        {
            var error = new RegionError { Message = "the store is starting", NotReady = new NotReady() };
            await writer.WriteAsync(new RoutesResponse { RegionError = error }, context.CancellationToken);
            return;
        }

        var pages = System.Threading.Channels.Channel.CreateBounded<RoutesResponse>(WatchPagesWaitingMax);
        long watch = driver.Watch(call, page => pages.Writer.TryWrite(page) || !pages.Writer.TryComplete());
        try
        {
            await foreach (RoutesResponse page in pages.Reader.ReadAllAsync(context.CancellationToken)
                .WhileAllowedAsync(user, "routes", new Need(AccessRight.Any)))
            {
                CheckInput(page.RegionError);
                await writer.WriteAsync(page, context.CancellationToken);
                if (page.RegionError is not null)
                {
                    return;
                }
            }

            throw Refusal.Of(StatusCode.ResourceExhausted, "the watcher reads too slowly: watch again");
        }
        finally
        {
            driver.Unwatch(watch);
        }
    }

    public override async Task Pipeline(
        IAsyncStreamReader<PipelineRequest> requests,
        IServerStreamWriter<PipelineResponse> responses,
        ServerCallContext context)
    {
        // Clients wait for the headers before they believe in the stream.
        await context.WriteResponseHeadersAsync([]);
        using var stream = new PipelineStream(
            door,
            observer,
            memory,
            options.Store.Limits,
            options.PipelineInFlightMax,
            options.PipelineWaitingBytesMax,
            (StreamContext)context,
            UserOf(context));
        await stream.RunAsync(requests, responses);
    }

    private async ValueTask<Response> SubmitAsync(Request request, RegionContext? region, ServerCallContext context)
    {
        request.RegionId = region?.RegionId ?? 0;
        request.Version = region?.Version ?? 0;
        request.ClusterId = region?.ClusterId ?? 0;
        if (context.Deadline != DateTime.MaxValue)
        {
            TimeSpan remaining = context.Deadline - DateTime.UtcNow;
            request.TimeoutMs = (uint)Math.Clamp(remaining.TotalMilliseconds, 1, uint.MaxValue);
        }

        var wait = new ResponseWait();
        request.Traceparent = context.GetHttpContext().Request.Headers.TraceParent.ToString();
        new RequestCaller(observer, wait, context.Peer, UserOf(context)).Submit(door, request);
        Response response = await wait.Response.WaitAsync(context.CancellationToken);
        if (response.ResultCase == Response.ResultOneofCase.Error)
        {
            CheckInput(response.Error);
        }

        (response, IDisposable? reservation) = memory.Reserve(response, PipelineStream.SizeOf(response));
        if (reservation is not null)
        {
            context.GetHttpContext().Response.RegisterForDispose(reservation);
        }

        return response;
    }

    private Caller UserOf(ServerCallContext context) =>
        callers.Of(context is StreamContext stream ? stream.Http : context.GetHttpContext());

    private static void CheckInput(RegionError? error) =>
        CallGuard.Require(error?.InvalidRequest is null ? null : error);
}
