using Grpc.Core;
using Kv.Base;
using Kv.Placement.Driver;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Server.Ports;

namespace Kv.Server.Client;

/// <summary>Checks the steps of an unsafe recovery, and gives a re-created region its ids.</summary>
internal static class RecoveryRequests
{
    /// <exception cref="RpcException">The request is invalid, or needs placement, which runs elsewhere.</exception>
    public static async Task PrepareAsync(
        UnsafeRecoverRequest request, PlacementDriver placement, CancellationToken cancellationToken)
    {
        if (WhyInvalid(request) is { } why)
        {
            throw Refusal.Of(StatusCode.InvalidArgument, why);
        }

        if (request.RegionId == 0)
        {
            var ids = new TaskCompletionSource<ulong?>(TaskCreationOptions.RunContinuationsAsynchronously);
            placement.AllocateIds(count: 2, ids.SetResult);
            request.RegionId = await ids.Task.WaitAsync(cancellationToken)
                ?? throw Refusal.Of(StatusCode.FailedPrecondition, "this store does not run placement");
            request.Recreation.PeerId = request.RegionId + 1;
        }
    }

    private static string? WhyInvalid(UnsafeRecoverRequest request)
    {
        ReadOnlySpan<byte> start = request.StartKey.Span;
        ReadOnlySpan<byte> end = request.EndKey.Span;
        if (request is { RegionId: 0, Recreation: null } || start.SequenceCompareTo(end) >= 0)
        {
            return "name a region and a range that holds keys";
        }

        bool isSystem = request.RegionId == RegionId.System.Value
            && start.SequenceEqual(KeySpace.SystemStart) && end.SequenceEqual(KeySpace.SystemEnd);
        bool hasUserKeys = request.RegionId == 0
            && start.SequenceCompareTo(KeySpace.UserStart) >= 0 && end.SequenceCompareTo(KeySpace.UserEnd) <= 0;
        return request.Recreation is null
            || (request.Recreation is { Epoch.ConfVersion: >= Epoch.RecoveryStep, Revision: <= long.MaxValue }
                && (isSystem || hasUserKeys))
            ? null
            : "a re-created region is region 1 or has only keys of users, and has the epoch of a recovery";
    }
}
