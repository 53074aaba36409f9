// Owns the attempts that have timed out while their result may still arrive (Silence law). Invariant: an attempt is
// kept only until its operation ends.
using Kv.Protocol.V1;

namespace Kv.Client.Core;

internal sealed class LateAttempts
{
    private readonly Dictionary<ulong, Attempt> _byId = [];

    /// <summary>The call's attempt in flight has timed out.</summary>
    public void Add(Call call)
    {
        if (call is RegionCall { Wanted: true, Operation.AcceptsLateResults: true, Region: not null } late)
        {
            _byId.Add(late.RequestId, new Attempt(late, late.Lane!, Slice.Of(late), late.LateRequestId));
            late.LateRequestId = late.RequestId;
        }
    }

    /// <summary>The call that this result completes; null = there is none. An error is left to the retry.</summary>
    public RegionCall? Find(Response response, StoreLane lane)
    {
        if (!_byId.TryGetValue(response.Id, out Attempt attempt) || attempt.Lane != lane || !attempt.Call.Wanted)
        {
            return null;
        }

        bool isSameRequest = attempt.Slice == Slice.Of(attempt.Call);
        bool isResult = response is { Get: not null } or { Write: not null } or { Scan: { RegionError: null } }
            or { MultiGet: { RegionError: null } };
        return isSameRequest && isResult ? attempt.Call : null;
    }

    public void Remove(RegionCall call)
    {
        while (call.LateRequestId != 0 && _byId.Remove(call.LateRequestId, out Attempt attempt))
        {
            call.LateRequestId = attempt.EarlierId;
        }
    }

    private readonly record struct Attempt(RegionCall Call, StoreLane Lane, Slice Slice, ulong EarlierId);

    /// <summary>In another region, or after it was cut, a call stands for other keys.</summary>
    private readonly record struct Slice(ulong RegionId, ulong Version, int KeyCount)
    {
        public static Slice Of(RegionCall call) => new(call.Region!.Id, call.Region.Version, call.MutationCount);
    }
}
