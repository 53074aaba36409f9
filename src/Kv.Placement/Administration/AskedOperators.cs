using Kv.Base;
using Kv.Placement.Balance;
using Kv.Placement.Cluster;
using Kv.Placement.Driver;
using Kv.Placement.Operators;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Placement.Administration;

/// <summary>
/// Checks and begins the operators that administrators ask for. Each call is answered once: when the operator is done,
/// was refused or has failed. A dry run only checks. A call whose region is unsettled waits for it, up to the time
/// that it names as <c>limit</c>.
/// </summary>
internal sealed class AskedOperators(Leadership lead)
{
    public static string Unknown(RegionId id) => $"region {id} is not known to placement";

    public void TransferLeader(RegionId id, StoreId to, bool dryRun, WishLimit limit, Action<TransferResult> done)
    {
        void Again() => TransferLeader(id, to, dryRun, limit, done);
        RegionEntry? region = Find(id);
        if (WaitsFor(region, limit, Again))
        {
            return;
        }

        if (region is null)
        {
            done(new TransferResult(WhyNone(id), default, 0));
            return;
        }

        PeerDescriptor? target = region.Descriptor.PeerOn(to);
        string? refusal =
            target is null ? $"region {id} has no peer on store {to}"
            : target.Value.Role != PeerRole.Voter ? $"the peer of region {id} on store {to} is not a voter"
            : lead.Liveness.WhyStopped(target.Value.Id) is { } stopped
                ? $"the peer of region {id} on store {to} has stopped: {stopped}"
            : lead.Operators.Refuse(region, asked: true) ?? lead.Stores.Refuse(to) ?? RefuseLeader(region, to);
        if (refusal is null && !dryRun && lead.Operators.MakeWay(id, Again))
        {
            return;
        }

        if (refusal is not null || dryRun || region.LeaderStore == to)
        {
            done(new TransferResult(refusal, region.LeaderStore, region.Term));
            return;
        }

        var transfer = new LeaderTransfer(
            id, region.Descriptor.Epoch, region.LeaderStore, to, target!.Value.Id, new Why(Reason.Asked));
        lead.Operators.Start(new TransferOperator(lead, transfer)
        {
            TryAskAgain = () => lead.Wishes.TryWait(limit, Again),
            Done = failure => End(id, to, failure, done),
        });
    }

    public void ChangePeers(
        RegionId id, IReadOnlyList<PeerChange> changes, bool dryRun, WishLimit limit, Action<ChangePeersResult> done)
    {
        void Again() => ChangePeers(id, changes, dryRun, limit, done);
        RegionEntry? region = Find(id);
        if (WaitsFor(region, limit, Again))
        {
            return;
        }

        string? refusal =
            region is null ? WhyNone(id)
            : changes.Count == 0 ? "no change is named"
            : changes.Count > lead.Options.PeerChangesMax
                ? $"{changes.Count} changes were asked for; at most {lead.Options.PeerChangesMax} are made at a time"
            : lead.Operators.Refuse(region, asked: true)
                ?? PeerChanges.Refuse(region.Descriptor, changes, lead.Stores.Refuse);
        if (refusal is not null || dryRun)
        {
            done(new ChangePeersResult(refusal, StatusOf(region)));
            return;
        }

        if (lead.Operators.MakeWay(id, Again))
        {
            return;
        }

        lead.Operators.Start(new PeersOperator(lead, id, changes, new Why(Reason.Asked))
        {
            Done = failure => done(new ChangePeersResult(
                failure is null ? null : $"the peers of region {id} were not changed as asked: {failure}",
                StatusOf(lead.Regions.Find(id)))),
        });
    }

    public void SplitRegion(
        RegionId id,
        ulong version,
        IReadOnlyList<byte[]> keys,
        int count,
        bool dryRun,
        WishLimit limit,
        Action<SplitResult> done)
    {
        void Again() => SplitRegion(id, version, keys, count, dryRun, limit, done);
        RegionEntry? region = !id.IsNone ? Find(id)
            : keys.Count > 0 && !lead.IsOver ? lead.Regions.Containing(keys[0])
            : null;

        // Every key has a region: the map lacks it between the reports of the parts of a split.
        bool isByKey = id.IsNone && keys.Count > 0;
        if (region is null && isByKey ? lead.Wishes.TryWait(limit, Again) : WaitsFor(region, limit, Again))
        {
            return;
        }

        if (region is null)
        {
            string why = isByKey && !lead.IsOver
                ? $"no region that holds key {SplitKeyCheck.Describe(keys[0])} is known to placement"
                : WhyNone(id);
            done(new SplitResult(why, []));
            return;
        }

        int newRegions = keys.Count > 0 ? keys.Count : count - 1;
        string? refusal = version != 0 && version != region.Descriptor.Epoch.Version
            ? $"region {region.Descriptor.Id} was split or merged meanwhile"
            : RefuseSplit(region, keys, newRegions) ?? lead.Operators.Refuse(region, asked: true);
        if (refusal is not null || dryRun)
        {
            done(new SplitResult(refusal, [lead.Status.Of(region)]));
            return;
        }

        if (lead.Operators.MakeWay(region.Descriptor.Id, Again))
        {
            return;
        }

        RegionDescriptor before = region.Descriptor;
        lead.Operators.Start(new SplitOperator(lead, before, new Why(Reason.Asked))
        {
            Keys = keys,
            NewRegionCount = newRegions,
            TryAskAgain = () => lead.Wishes.TryWait(limit, Again),
            Done = failure => done(new SplitResult(
                failure is null ? null : $"region {before.Id} was not split: {failure}",
                [.. lead.Regions.PartsOf(before).Select(lead.Status.Of)])),
        });
    }

    public void MergeRegions(
        RegionId sourceId, RegionId targetId, bool dryRun, WishLimit limit, Action<MergeResult> done)
    {
        void Again() => MergeRegions(sourceId, targetId, dryRun, limit, done);
        RegionEntry? source = Find(sourceId);
        RegionEntry? target = source is null ? null : FindTarget(source, targetId);
        if (WaitsFor(source, limit, Again) || WaitsFor(target, limit, Again))
        {
            return;
        }

        string? refusal =
            source is null ? WhyNone(sourceId)
            : target is null ? targetId.IsNone ? $"region {sourceId} has no neighbour" : Unknown(targetId)
            : RegionMerges.Refuse(source.Descriptor, target.Descriptor)
                ?? lead.Operators.Refuse(source, asked: true) ?? lead.Operators.Refuse(target, asked: true)
                ?? lead.Merges.RefuseStores(source.Descriptor, target.Descriptor);
        if (refusal is not null || dryRun)
        {
            done(new MergeResult(refusal, StatusOf(target)));
            return;
        }

        RegionId into = target!.Descriptor.Id;
        if (lead.Operators.MakeWay(sourceId, Again) || lead.Operators.MakeWay(into, Again))
        {
            return;
        }

        lead.Merges.Start(source!, target, new Why(Reason.Asked), by: null, failure => done(new MergeResult(
            failure is null ? null : $"region {sourceId} was not merged: {failure}",
            StatusOf(lead.Regions.Find(into)))));
    }

    /// <summary>The neighbour that was named, or the smaller one.</summary>
    public RegionEntry? FindTarget(RegionEntry source, RegionId wished) =>
        wished.IsNone ? lead.Merges.SmallerNeighbour(source) : lead.Regions.Find(wished);

    private RegionEntry? Find(RegionId id) => lead.IsOver ? null : lead.Regions.Find(id);

    private string WhyNone(RegionId id) => lead.IsOver ? Answer.NotHere : Unknown(id);

    private bool WaitsFor(RegionEntry? region, WishLimit limit, Action again) =>
        lead.Wishes.IsUnsettled(region) && lead.Wishes.TryWait(limit, again);

    private RegionStatus? StatusOf(RegionEntry? region) => region is null ? null : lead.Status.Of(region);

    private void End(RegionId id, StoreId to, string? failure, Action<TransferResult> done)
    {
        if (id == RegionId.System && lead.IsOver)
        {
            lead.Driver.Handover.Begin(to, done);
            return;
        }

        RegionEntry? after = lead.Regions.Find(id);
        string? refusal = failure is null ? null : $"region {id} was not moved: {failure}";
        done(new TransferResult(refusal, after?.LeaderStore ?? default, after?.Term ?? 0));
    }

    /// <summary>Why the store would not get the leader, or not keep it.</summary>
    private string? RefuseLeader(RegionEntry region, StoreId to) =>
        lead.Views.Of(lead.Stores.Find(to)!).WhyNoLeaders is { } why
            ? $"{why}, so that the leader would be moved away again"
        : region.AppliedOn(to) is { } applied && applied + lead.Options.LagEntriesMax < region.Committed
            ? $"the peer of region {region.Descriptor.Id} on store {to} has not caught up: it is "
                + $"{region.Committed - applied} entries behind"
        : lead.Links.LacksQuorum(region.Descriptor, to)
            ? $"store {to} reaches too few voters of region {region.Descriptor.Id} to be elected"
        : null;

    private string? RefuseSplit(RegionEntry region, IReadOnlyList<byte[]> keys, int newRegions) =>
        region.Descriptor.IsSystem ? "the system region is never split"
        : region.Descriptor.IsJoint ? $"the peers of region {region.Descriptor.Id} are being changed"
        : newRegions < 1 ? "a region is split into 2 regions or more"
        : newRegions > lead.Options.SplitRegionsMax
            ? $"{newRegions} new regions were asked for; at most {lead.Options.SplitRegionsMax} are made at a time"
        : SplitKeyCheck.Refuse(region.Descriptor, keys);
}
