using Grpc.Core;
using Kv.Base;
using Kv.Placement;
using Kv.Placement.Founding;
using Kv.Protocol.Placement.V1;
using Kv.Protocol.V1;
using Kv.Server.Hosting;
using Kv.Server.Ports;

namespace Kv.Server.Peer;

/// <summary>placement.v1.Founding on the peer port: adapters over the founding pump and placement.</summary>
internal sealed class FoundingService(FoundingPump founding, Func<ServingStore?> serving, FoundingCalls calls)
    : Protocol.Placement.V1.Founding.FoundingBase
{
    public GrpcService Bind() => new(
        PlacementReflection.Descriptor.Services[0],
        binder => Protocol.Placement.V1.Founding.BindService(binder, this));

    public override Task<InitResponse> Init(InitRequest request, ServerCallContext context) =>
        CallAsync<InitResponse>(done => founding.Init(request, done), context);

    public override Task<PrepareResponse> Prepare(FoundingPlan request, ServerCallContext context) =>
        CallAsync<PrepareResponse>(done => founding.OnPrepare(request, done), context);

    public override Task<CommitResponse> Commit(CommitRequest request, ServerCallContext context) =>
        CallAsync<CommitResponse>(done => founding.OnCommit(request, done), context);

    public override Task<OutcomeResponse> Outcome(OutcomeRequest request, ServerCallContext context) =>
        CallAsync<OutcomeResponse>(done => founding.OnOutcome(request, done), context);

    /// <summary>Waits for a founding call's reply and turns a no into a status.</summary>
    internal static async Task<T> CallAsync<T>(Action<Action<FoundingReply<T>>> call, ServerCallContext context)
        where T : class
    {
        var source = new TaskCompletionSource<FoundingReply<T>>(TaskCreationOptions.RunContinuationsAsynchronously);
        call(reply => source.TrySetResult(reply));
        FoundingReply<T> reply = await source.Task.WaitAsync(context.CancellationToken);
        return reply.Value
            ?? throw (reply.Refusal is not null
                ? Refusal.Of(StatusCode.FailedPrecondition, reply.Refusal)
                : Refusal.Of(StatusCode.Unavailable, reply.Failure ?? "no response"));
    }

    public override async Task<InspectResponse> Inspect(InspectRequest request, ServerCallContext context)
    {
        InspectResponse response = await CallAsync<InspectResponse>(founding.OnInspect, context);
        response.Store = serving()?.Identity.Self ?? response.Store;
        return response;
    }

    public override async Task<JoinResponse> Join(JoinRequest request, ServerCallContext context)
    {
        if (serving()?.Placement is not { } driver)
        {
            throw Refusal.Of(StatusCode.Unavailable, "this store belongs to no cluster yet, or it is just starting");
        }

        if (request.Store is { } newcomer && PeerAddress.Normalise(newcomer.PeerAddress) is { } address)
        {
            await CheckAddressAsync(newcomer, address, context);
        }

        var source = new TaskCompletionSource<JoinAnswer>(TaskCreationOptions.RunContinuationsAsynchronously);
        driver.Join(request, answer => source.TrySetResult(answer));
        JoinAnswer answer = await source.Task.WaitAsync(context.CancellationToken);
        return answer.Response
            ?? throw (answer.Refusal is not null
                ? Refusal.Of(StatusCode.FailedPrecondition, answer.Refusal)
                : Refusal.Of(StatusCode.Unavailable, answer.NotReady ?? "not ready"));
    }

    /// <summary>
    /// A new store must be where it says: others will call it there, and placement takes it for proof that no other
    /// store is there any more.
    /// </summary>
    private async Task CheckAddressAsync(StoreInfo newcomer, string address, ServerCallContext context)
    {
        var source = new TaskCompletionSource<FoundingReply<InspectResponse>>(
            TaskCreationOptions.RunContinuationsAsynchronously);
        calls.Inspect(address, reply => source.TrySetResult(reply));
        FoundingReply<InspectResponse> reply = await source.Task.WaitAsync(context.CancellationToken);
        if (reply.Value is not { } there)
        {
            throw Refusal.Of(
                StatusCode.Unavailable,
                $"the new store does not respond at its address {address}: {reply.Failure ?? reply.Refusal}");
        }

        if (there.ClusterId != 0 || !there.Joining || !newcomer.Equals(there.Store))
        {
            string who = there.ClusterId == 0 ? "another store"
                : $"store {there.StoreId} of cluster {new ClusterId(there.ClusterId)}";
            throw Refusal.Of(
                StatusCode.FailedPrecondition,
                $"{who} responds at {address}: give the new store an address of its own (advertise.peer)");
        }
    }
}
