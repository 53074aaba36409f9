using Kv.Base;
using Kv.Placement.Driver;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Placement.Administration;

/// <summary>Lists, adds and cancels operators for administrators.</summary>
internal sealed class OperatorRequests(Leadership lead)
{
    private const string Cancelled = "cancelled by an administrator";

    public void Ask(OperatorListRequest request, Action<Answer<OperatorListResponse>> done)
    {
        var response = new OperatorListResponse();
        response.Operators.AddRange(request.Ended
            ? lead.Operators.History.Ended()
            : lead.Operators.All.Select(static open => open.Status()));
        done(new Answer<OperatorListResponse>(response));
    }

    public void Ask(CancelOperatorRequest request, Action<Answer<CancelOperatorResponse>> done)
    {
        if (lead.Operators.FindById(request.OperatorId) is not { } open)
        {
            // The request is repeated when its first answer was lost.
            OperatorStatus? cancelled = lead.Operators.History.Ended().FirstOrDefault(
                one => one.Id == request.OperatorId && one.Failure == Cancelled);
            done(cancelled is not null
                ? new Answer<CancelOperatorResponse>(new CancelOperatorResponse { Operator = cancelled })
                : Answer<CancelOperatorResponse>.No(
                    $"operator {request.OperatorId} is not open: kvctl operator list names those that are"));
            return;
        }

        OperatorStatus status = open.Status();
        if (!request.DryRun)
        {
            lead.Operators.End(open, Cancelled);
            lead.Operators.Rest(open.Region, "an operator was cancelled by an administrator");
            status = lead.Operators.History.Ended().First(one => one.Id == request.OperatorId);
        }

        done(new Answer<CancelOperatorResponse>(new CancelOperatorResponse { Operator = status }));
    }

    public void Ask(AddOperatorRequest request, CallerWait wait, Action<Answer<AddOperatorResponse>> done) =>
        Add(request, lead.Wishes.LimitOf(wait), done);

    private static AddOperatorRequest AsDryRun(AddOperatorRequest request)
    {
        AddOperatorRequest check = request.Clone();
        switch (check.WishCase)
        {
            case AddOperatorRequest.WishOneofCase.TransferLeader:
                check.TransferLeader.DryRun = true;
                break;
            case AddOperatorRequest.WishOneofCase.ChangePeers:
                check.ChangePeers.DryRun = true;
                break;
            case AddOperatorRequest.WishOneofCase.SplitRegion:
                check.SplitRegion.DryRun = true;
                break;
            default:
                check.MergeRegions.DryRun = true;
                break;
        }

        return check;
    }

    private void Add(AddOperatorRequest request, WishLimit limit, Action<Answer<AddOperatorResponse>> done)
    {
        void Again() => Add(request, limit, done);
        RegionId region = Subject(request);
        if (lead.Wishes.IsUnsettled(lead.Regions.Find(region)) && lead.Wishes.TryWait(limit, Again))
        {
            return;
        }

        if (lead.IsOver || region.IsNone)
        {
            done(lead.IsOver
                ? default
                : Answer<AddOperatorResponse>.No("name a region that is known, and what to do with it"));
            return;
        }

        string? refusal = null;
        bool isOver = false;
        void Note(string? why) => (isOver, refusal) = (true, why);

        // Placement's own operators make way only for what is possible.
        AddOperatorRequest check = AsDryRun(request);
        Start(check, region, Note);
        bool isDryRun = check.Equals(request);
        RegionId taker = request.MergeRegions is { } merge && lead.Regions.Find(region) is { } source
            ? lead.Asked.FindTarget(source, new RegionId(merge.IntoRegionId))?.Descriptor.Id ?? default
            : default;
        if (refusal is null && !isDryRun
            && (lead.Operators.MakeWay(region, Again, atOnce: true)
                || lead.Operators.MakeWay(taker, Again, atOnce: true)))
        {
            return;
        }

        if (refusal is null && !isDryRun)
        {
            isOver = false;
            Start(request, region, Note);
        }

        done(refusal is not null
            ? Answer<AddOperatorResponse>.No(refusal)
            : new Answer<AddOperatorResponse>(new AddOperatorResponse
            {
                Operator = isOver ? null : lead.Operators.Find(region)?.Status(),
            }));
    }

    /// <summary>The region that the request is about; none = it is not named, or not known.</summary>
    private RegionId Subject(AddOperatorRequest request) => request.WishCase switch
    {
        AddOperatorRequest.WishOneofCase.TransferLeader => new RegionId(request.TransferLeader.RegionId),
        AddOperatorRequest.WishOneofCase.ChangePeers => new RegionId(request.ChangePeers.RegionId),
        AddOperatorRequest.WishOneofCase.SplitRegion
            when request.SplitRegion is { RegionId: 0, SplitKeys: { Count: > 0 } keys } =>
                lead.Regions.Containing(KeySpace.ToInternal(keys[0].Span))?.Descriptor.Id ?? default,
        AddOperatorRequest.WishOneofCase.SplitRegion => new RegionId(request.SplitRegion.RegionId),
        AddOperatorRequest.WishOneofCase.MergeRegions => new RegionId(request.MergeRegions.RegionId),
        _ => default,
    };

    /// <summary>At once or not at all: who adds an operator is told which one it is.</summary>
    private void Start(AddOperatorRequest request, RegionId region, Action<string?> done)
    {
        var limit = new WishLimit(lead.Now);
        switch (request.WishCase)
        {
            case AddOperatorRequest.WishOneofCase.TransferLeader:
                TransferLeaderRequest transfer = request.TransferLeader;
                lead.Asked.TransferLeader(
                    region, new StoreId(transfer.StoreId), transfer.DryRun, limit, result => done(result.Refusal));
                break;
            case AddOperatorRequest.WishOneofCase.ChangePeers:
                ChangePeersRequest change = request.ChangePeers;
                lead.Asked.ChangePeers(region, change.Changes, change.DryRun, limit, result => done(result.Refusal));
                break;
            case AddOperatorRequest.WishOneofCase.SplitRegion:
                SplitRegionRequest split = request.SplitRegion;
                lead.Asked.SplitRegion(
                    region,
                    split.Version,
                    [.. split.SplitKeys.Select(static key => KeySpace.ToInternal(key.Span))],
                    split.Count == 0 ? 2 : (int)Math.Min(split.Count, int.MaxValue),
                    split.DryRun,
                    limit,
                    result => done(result.Refusal));
                break;
            default:
                MergeRegionsRequest merge = request.MergeRegions;
                lead.Asked.MergeRegions(
                    region, new RegionId(merge.IntoRegionId), merge.DryRun, limit, result => done(result.Refusal));
                break;
        }
    }
}
