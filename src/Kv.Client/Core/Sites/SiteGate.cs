// Owns one pump's part in following a promotion: it tells the follower what the stores say, holds calls back, and hands
// operations over (Site law). Without a follower it does nothing. Used by the pump only, apart from Use.
using Kv.Protocol.V1;

namespace Kv.Client.Core;

internal sealed class SiteGate(ClientPump pump)
{
    private volatile SiteUse _use;

    /// <summary>Set once, before the first operation.</summary>
    public SiteFollower? Follower { get; set; }

    /// <summary>Safe from any thread.</summary>
    public SiteUse Use
    {
        get => _use;
        set
        {
            bool isNews = _use != value;
            _use = value;
            if (isNews && value is SiteUse.Left or SiteUse.Conflict)
            {
                pump.Post(static () => { });
            }
        }
    }

    /// <summary>A store that has served a key lately, and so knows the write mode; null = none has.</summary>
    public StoreLane? Serving { get; set; }

    /// <summary>Whether the client has yet to choose its first site.</summary>
    public bool IsUndecided => _use is SiteUse.Undecided or SiteUse.Conflict;

    public void OnRoutes(StoreLane lane, RoutesResponse routes) =>
        Follower?.OnResponse(lane.Address, pump.ClusterId, routes);

    public void OnSilence()
    {
        if (_use != SiteUse.Left)
        {
            Follower?.OnSilence();
        }
    }

    /// <summary>True = the call is dispatched again later, because no site is chosen yet.</summary>
    public bool TryHold(Call call)
    {
        if (!IsUndecided)
        {
            return false;
        }

        pump.Delay(call, BackoffKind.NoLeader);
        return true;
    }

    /// <summary>True = the lookup is repeated, because its user may exist only at another site.</summary>
    public bool TryHoldDenied(Call lookup)
    {
        bool isHeld = Follower?.MayHaveOtherCredentials(pump) == true;
        if (isHeld)
        {
            pump.Delay(lookup, BackoffKind.NoLeader);
        }

        return isHeld;
    }

    /// <summary>True = the cluster is no primary, and the client looks for one.</summary>
    public bool OnRejected(RegionError error) => error.InvalidRequest.NotPrimary && Follower?.OnRejected() == true;

    /// <summary>Runs in each turn before anything is sent. Returns whether an operation has left.</summary>
    public bool HandOver(OperationList operations)
    {
        if (_use == SiteUse.Conflict && Follower!.FindConflict() is { } conflict)
        {
            return FailAll(operations, conflict);
        }

        bool any = false;
        ClientOperation? next = _use == SiteUse.Left ? operations.First : null;
        while (next is { } operation)
        {
            next = operation.Next;
            SiteChange change = operation.AfterSiteChange;
            any |= change != SiteChange.Stays;
            if (change == SiteChange.Ends)
            {
                pump.Finish(operation, operation.DescribeEnd("was interrupted", KvUnavailableException.SiteChanged()));
            }
            else if (change == SiteChange.Moves)
            {
                pump.Release(operation);
                Follower!.Current.Adopt(operation);
            }
        }

        return any;
    }

    /// <summary>None of them has been sent, since no site was chosen.</summary>
    private bool FailAll(OperationList operations, string conflict)
    {
        bool any = operations.First is not null;
        while (operations.First is { } operation)
        {
            pump.Finish(operation, SiteMap.ErrorOf(conflict));
        }

        return any;
    }
}
