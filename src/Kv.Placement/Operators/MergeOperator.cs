using Kv.Base;
using Kv.Placement.Balance;
using Kv.Placement.Cluster;
using Kv.Placement.Driver;
using Kv.Protocol;
using Kv.Protocol.Placement.V1;

namespace Kv.Placement.Operators;

/// <summary>Merges a region into a neighbour whose peers are on the same stores.</summary>
/// <param name="lead">The leadership that it ends with.</param>
/// <param name="before">The region that ends, as it was when the merge was decided.</param>
/// <param name="target">The neighbour.</param>
/// <param name="why">Why they are merged.</param>
internal sealed class MergeOperator(Leadership lead, RegionDescriptor before, RegionId target, Why why)
    : RepeatedOperator<(StoreId Store, Epoch Source, Epoch Target)>(
        lead, before.Id, why, lead.Options.MergeTimeoutMs)
{
    /// <summary>How often the stores aborted it: each time the region's version rises.</summary>
    private int _abortedCount;

    public override string Kind => "merge";

    public override string Doing => $"being merged into region {target}";

    public override string What => $"into region {target}";

    public override RegionId MergesInto => target;

    public override bool ShowsInOtherRegions => true;

    /// <summary>
    /// Done when the neighbour holds the whole range. A merge that the stores aborted shows in the regions' epochs, and
    /// is ordered again.
    /// </summary>
    public override void Advance()
    {
        RegionEntry? taker = Lead.Regions.Find(target);
        if (taker is not null && taker.Descriptor.Contains(before.Start)
            && taker.Descriptor.End.AsSpan().SequenceCompareTo(before.End) >= 0)
        {
            if (!taker.LeaderStore.IsNone)
            {
                End(failure: null);
            }

            return;
        }

        if (Lead.Regions.Find(Region) is not RegionEntry source || taker is null || taker.LeaderStore.IsNone)
        {
            // Not in the map for a moment, or between two leaders.
            return;
        }

        if (!source.Descriptor.Start.AsSpan().SequenceEqual(before.Start)
            || !source.Descriptor.End.AsSpan().SequenceEqual(before.End))
        {
            End("its range changed meanwhile");
            return;
        }

        if (Ordered.Source != default && source.Descriptor.Epoch.Version > Ordered.Source.Version
            && ++_abortedCount >= Lead.Options.MergeAttemptsMax)
        {
            End($"the stores aborted the merge {_abortedCount} times: not all of its peers were ready in time");
            return;
        }

        if (!TryOrder((taker.LeaderStore, source.Descriptor.Epoch, taker.Descriptor.Epoch)))
        {
            return;
        }

        if (MergeStarter.RefusePeers(Lead, source.Descriptor, taker.Descriptor) is { } refusal)
        {
            End(refusal);
            return;
        }

        Send(source, taker);
    }

    /// <summary>Most refusals pass: a region was busy, or a store was silent.</summary>
    public override void OnRefused(StoreId store, OrderRefusal refusal)
    {
        if (store == Ordered.Store && !TakeRefusal(store, refusal.Reason))
        {
            End(LastRefusal);
        }
    }

    private void Send(RegionEntry source, RegionEntry taker)
    {
        var orders = new PlacementOrders { PlacementTerm = Lead.Term };
        orders.Merges.Add(new MergeOrder
        {
            OperatorId = Id,
            RegionId = target.Value,
            Epoch = Message(taker.Descriptor.Epoch),
            SourceId = Region.Value,
            SourceEpoch = Message(source.Descriptor.Epoch),
            Reason = Why.ToString(),
        });
        Lead.Driver.Outbox.Send(taker.LeaderStore, orders);
    }
}
