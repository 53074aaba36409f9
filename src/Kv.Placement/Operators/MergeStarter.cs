using Kv.Base;
using Kv.Placement.Balance;
using Kv.Placement.Cluster;
using Kv.Placement.Driver;
using Kv.Placement.Schedulers;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Placement.Operators;

/// <summary>
/// Begins merges. Regions are merged on equal sets of stores, so the peers of one are first moved to the stores of the
/// other.
/// </summary>
internal sealed class MergeStarter(Leadership lead)
{
    /// <summary>
    /// Regions that will take a neighbour over when its peers have been moved: they stay as they are.
    /// </summary>
    private readonly HashSet<RegionId> _awaiting = [];

    public bool IsAwaiting(RegionId region) => _awaiting.Contains(region);

    /// <summary>The smaller one of the neighbours that could take the region over; null = there is none.</summary>
    public RegionEntry? SmallerNeighbour(RegionEntry region) =>
        new[] { lead.Regions.Before(region), lead.Regions.Containing(region.Descriptor.End) }
            .Where(other => other is not null && RegionMerges.Refuse(region.Descriptor, other.Descriptor) is null)
            .MinBy(static other => other!.Bytes);

    /// <summary>
    /// Why one of the peers would hold the merge up, and with it whoever needs the source; null = none would. Placement
    /// replaces a peer that has stopped.
    /// </summary>
    public static string? RefusePeers(Leadership lead, RegionDescriptor source, RegionDescriptor target)
    {
        foreach (RegionDescriptor region in (RegionDescriptor[])[target, source])
        {
            if (lead.Regions.Find(region.Id) is { IsLost: true })
            {
                return $"the keys of region {region.Id} are lost";
            }

            foreach (PeerDescriptor peer in region.Peers)
            {
                if (lead.Liveness.WhyStopped(peer.Id) is { } stopped)
                {
                    return $"the peer of region {region.Id} on store {peer.Store} has stopped: {stopped}";
                }
            }
        }

        return null;
    }

    /// <summary>
    /// Why the regions' stores do not allow a merge now: it needs all stores of the target, and the source's peers on
    /// them.
    /// </summary>
    public string? RefuseStores(RegionDescriptor source, RegionDescriptor target)
    {
        IReadOnlyList<PeerChange> moves = RegionMerges.Moves(source, target);
        return target.Peers.Select(peer => lead.Stores.Refuse(peer.Store)).FirstOrDefault(static why => why is not null)
            is { } down ? $"{down}: regions are merged on all their stores or not at all"
            : moves.Count > 0 && PeerChanges.Refuse(source, moves, lead.Stores.Refuse) is { } immovable
                ? $"the peers of region {source.Id} cannot be moved to the stores of region {target.Id}: {immovable}"
            : RefusePeers(lead, source, target);
    }

    /// <summary>Moves the source's peers where that is needed, then merges.</summary>
    public void Start(RegionEntry source, RegionEntry target, Why why, Scheduler? by, Action<string?> done)
    {
        RegionId from = source.Descriptor.Id;
        RegionId into = target.Descriptor.Id;
        if (RefuseStores(source.Descriptor, target.Descriptor) is { } refusal)
        {
            done(refusal);
            return;
        }

        void Merge(RegionDescriptor moved) =>
            lead.Operators.Start(new MergeOperator(lead, moved, into, why) { By = by, Done = done });
        IReadOnlyList<PeerChange> moves = RegionMerges.Moves(source.Descriptor, target.Descriptor);
        if (moves.Count == 0)
        {
            Merge(source.Descriptor);
            return;
        }

        void OnMoved(string? failure)
        {
            _awaiting.Remove(into);
            if (failure is not null)
            {
                done($"its peers were not moved to the stores of region {into}: {failure}");
            }
            else if (lead.Regions.Find(from) is { } moved && lead.Regions.Find(into) is { } still
                && (RegionMerges.Refuse(moved.Descriptor, still.Descriptor) ?? lead.Operators.Refuse(still)) is null
                && RegionMerges.Moves(moved.Descriptor, still.Descriptor).Count == 0)
            {
                Merge(moved.Descriptor);
            }
            else
            {
                done($"region {into} changed while the peers were moved");
            }
        }

        _awaiting.Add(into);
        lead.Operators.Start(new PeersOperator(lead, from, moves, new Why(Reason.AskedMerge) { Region = into })
        {
            By = by,
            Done = OnMoved,
        });
    }
}
