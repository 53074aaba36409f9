using Google.Protobuf;
using Kv.Base;
using Kv.Placement.Balance;
using Kv.Placement.Cluster;
using Kv.Placement.Driver;
using Kv.Protocol;
using Kv.Protocol.Placement.V1;

namespace Kv.Placement.Operators;

/// <summary>Splits a region into several.</summary>
/// <param name="lead">The leadership that it ends with.</param>
/// <param name="before">The region when the split was decided; the order names its epoch.</param>
/// <param name="why">Why it is split.</param>
internal sealed class SplitOperator(Leadership lead, RegionDescriptor before, Why why)
    : Operator(lead, before.Id, why, lead.Options.SplitTimeoutMs)
{
    /// <summary>
    /// After a failed split by load the next one waits so many times longer: requests that go to one key, or to
    /// ascending keys, will not spread soon.
    /// </summary>
    private const long LoadRestFactor = 20;

    private readonly HashSet<RegionId> _newRegions = [];

    /// <summary>Null while ids are being allocated.</summary>
    private SplitOrder? _order;

    /// <summary>The store that was asked last.</summary>
    private StoreId _askedOf;

    /// <summary>When a store that could not obey is asked again.</summary>
    private Instant _askAgainAt = Instant.Never;

    /// <summary>First keys of the new regions, internal and rising; empty = the store chooses them.</summary>
    public IReadOnlyList<byte[]> Keys { get; init; } = [];

    public required int NewRegionCount { get; init; }

    /// <summary>When the store chooses the keys: even in requests, not in size.</summary>
    public bool ByLoad { get; init; }

    public override string Kind => "split";

    public override string Doing => "being split";

    public override string What => $"into {NewRegionCount + 1} regions";

    public override bool ShowsInOtherRegions => true;

    public override void Begin() =>
        Lead.Ids.Take(checked((uint)(NewRegionCount * (1 + before.Peers.Count))), OnIds);

    /// <summary>
    /// Done when the old range is covered by regions with a newer version, each with a leader. A store that chooses the
    /// keys may make fewer regions than it was asked for.
    /// </summary>
    public override void Advance()
    {
        RegionEntry? region = Lead.Regions.Find(Region);
        if (region is null || region.Descriptor.Epoch == before.Epoch)
        {
            // Not split yet; or not in the map for a moment, when a new region was reported before the old one. If
            // another store leads now, it has to be asked.
            if (region is not null && _order is not null && !region.LeaderStore.IsNone
                && (region.LeaderStore != _askedOf || Lead.Now >= _askAgainAt))
            {
                Send(_order, region.LeaderStore);
            }

            return;
        }

        if (region.Descriptor.Epoch.Version == before.Epoch.Version || _newRegions.Count == 0)
        {
            IsOvertaken = region.Descriptor.Epoch.Version == before.Epoch.Version;
            End("the region changed meanwhile");
            return;
        }

        List<RegionEntry> parts = Lead.Regions.PartsOf(before);
        bool isCovered = parts.Count > 0
            && parts[^1].Descriptor.End.AsSpan().SequenceCompareTo(before.End) >= 0;
        if (!isCovered || parts.Exists(static part => part.LeaderStore.IsNone))
        {
            return;
        }

        foreach (RegionEntry part in parts)
        {
            // The sizes reported so far may still be estimates of the whole.
            Rest(part.Descriptor.Id, Lead.Options.SplitRestMs, "it was split lately");
        }

        bool isOurs = parts.Exists(part => _newRegions.Contains(part.Descriptor.Id));
        if (isOurs && By is not null)
        {
            Lead.Regions.AutomaticBoundaries.UnionWith(parts.Skip(1).Select(static part => part.Descriptor.Start));
        }

        End(isOurs ? null : "the region changed meanwhile");
    }

    /// <summary>
    /// A store that has lost the leader cannot speak for the next one. After a refusal that passes the same order is
    /// sent again, not a new one: a copy of it may be what keeps the region busy.
    /// </summary>
    public override void OnRefused(StoreId store, OrderRefusal refusal)
    {
        if (Lead.Regions.Find(Region)?.LeaderStore != store || _askedOf != store)
        {
            return;
        }

        LastRefusal = $"store {store} rejected: {refusal.Reason}";
        _askAgainAt = Lead.Now.PlusMs(Lead.Options.StepRefusedRetryMs);
        if (!refusal.Passes)
        {
            End(LastRefusal);
        }
    }

    public override void OnEnded(string? failure)
    {
        if (failure is not null && ByLoad)
        {
            Lead.Schedulers.SplitRegions.RestFromLoadSplits(Region, Lead.Options.SplitRestMs * LoadRestFactor, failure);
        }
        else if (failure is not null)
        {
            Rest(Region, Lead.Options.SplitRestMs, failure);
        }
    }

    private void Rest(RegionId region, long ms, string why) =>
        Lead.Schedulers.SplitRegions.Rest(region, ms, why);

    private void OnIds(ulong? firstId)
    {
        if (!IsOpen)
        {
            return;
        }

        RegionEntry? region = Lead.Regions.Find(Region);
        string? failure =
            firstId is null ? "placement could not give ids now"
            : region is null || region.Descriptor.Epoch != before.Epoch ? "the region changed meanwhile"
            : region.LeaderStore.IsNone ? "the region has no known leader"
            : null;
        if (failure is not null)
        {
            IsOvertaken = region?.Descriptor.Epoch.Version == before.Epoch.Version;
            End(failure);
            return;
        }

        _order = MakeOrder(firstId!.Value);
        Send(_order, region!.LeaderStore);
    }

    private SplitOrder MakeOrder(ulong nextId)
    {
        var order = new SplitOrder
        {
            OperatorId = Id,
            RegionId = Region.Value,
            Epoch = Message(before.Epoch),
            Reason = Why.ToString(),
            ByLoad = ByLoad,
        };
        order.SplitKeys.AddRange(Keys.Select(static key => ByteString.CopyFrom(key)));
        for (int i = 0; i < NewRegionCount; i++)
        {
            var ids = new NewRegionIds { RegionId = nextId++ };
            _newRegions.Add(new RegionId(ids.RegionId));
            for (int peer = 0; peer < before.Peers.Count; peer++)
            {
                ids.PeerIds.Add(nextId++);
            }

            order.NewRegions.Add(ids);
        }

        return order;
    }

    /// <summary>The order may be sent more than once: the epoch that it names lets one copy take effect.</summary>
    private void Send(SplitOrder order, StoreId leader)
    {
        _askedOf = leader;
        _askAgainAt = Instant.Never;
        var orders = new PlacementOrders { PlacementTerm = Lead.Term };
        orders.Splits.Add(order);
        Lead.Driver.Outbox.Send(leader, orders);
    }
}
