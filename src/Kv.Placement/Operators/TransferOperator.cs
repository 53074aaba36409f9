using Kv.Base;
using Kv.Placement.Balance;
using Kv.Placement.Cluster;
using Kv.Placement.Driver;
using Kv.Protocol.Placement.V1;

namespace Kv.Placement.Operators;

/// <summary>Moves a region's leader to another store.</summary>
internal sealed class TransferOperator(Leadership lead, LeaderTransfer transfer)
    : Operator(lead, transfer.Region, transfer.Why, lead.Options.OperatorTimeoutMs)
{
    private const int LedBeforeMs = 6 * 3_600_000;

    public override string Kind => "transfer-leader";

    public override string Doing => "being moved";

    public override string What => $"leader from store {transfer.From} to store {transfer.To}";

    public override StoreId LeaderGoesTo => transfer.To;

    public override bool MakesWay => Priority < Priority.High;

    public override void AddTo(OpenShares shares, RegionEntry region)
    {
        if (region.LeaderStore == transfer.From)
        {
            shares.AddLeader(transfer.From, -1, (long)region.RequestsPerSecond);
            shares.AddLeader(transfer.To, 1, (long)region.RequestsPerSecond);
        }
    }

    public override void Begin() => Order(transfer);

    public override void Advance()
    {
        RegionEntry? region = Lead.Regions.Find(Region);
        if (region is not null && region.Leader == transfer.ToPeer)
        {
            OnMoved(region);
            End(failure: null);
        }
        else if (region is null || region.Descriptor.Epoch != transfer.Epoch)
        {
            IsOvertaken = true;
            End("the region changed meanwhile");
        }
        else if (!region.Leader.IsNone && region.LeaderStore != transfer.From)
        {
            IsOvertaken = true;
            End($"store {region.LeaderStore} leads it now");
        }
        else if (Lead.Liveness.WhyStopped(transfer.ToPeer) is { } stopped)
        {
            // The repair of that peer waits for this operator.
            End($"its peer on store {transfer.To} has stopped: {stopped}");
        }
    }

    public override void OnRefused(StoreId store, OrderRefusal refusal)
    {
        IsOvertaken = refusal.Passes;
        End($"store {store} rejected: {refusal.Reason}");
    }

    /// <summary>The region is left alone for a while, so that the next round does not order the same again.</summary>
    public override void OnTimeout(string failure)
    {
        // No round repeats an administrative request, and a rest would delay the region's repairs.
        if (!IsAsked)
        {
            Lead.Operators.Rest(Region, failure);
        }
    }

    private void OnMoved(RegionEntry region)
    {
        // A store that gave its leaders away because it may not lead gets them back once it may.
        if (Lead.Stores.TryFind(transfer.From, out StoreEntry? from) && Lead.Views.Of(from).MayLead)
        {
            region.NoteLedBefore(transfer.From, Lead.Now, Lead.Now.PlusMs(LedBeforeMs));
        }

        By?.OnTransferred(region);
    }
}
