using Kv.Base;
using Kv.Placement.Cluster;
using Kv.Protocol;
using Kv.Protocol.Placement.V1;
using Kv.Protocol.V1;

namespace Kv.Placement.Driver;

/// <summary>
/// Stores that placement does not wait for: those whose address another store has taken, and those that unsafe
/// recovery went on without. Their peers are re-created at once. That is safe even if such a store lives, since regions
/// change their peers by majority only.
/// </summary>
internal sealed class GivenUpStores(Leadership lead)
{
    /// <summary>Gives up a silent store whose address a new one has, and takes the new one in.</summary>
    public void Replace(StoreEntry old, JoinRequest request, Action<JoinAnswer> done)
    {
        string whose = $"address {PeerAddress.Shared(old.Info, request.Store)} is that of store {old.Id}";
        if (lead.Liveness.IsUp(old))
        {
            done(new JoinAnswer(
                null, null,
                $"{whose}, which was heard a moment ago; a new store replaces it as soon as it is unreachable"));
            return;
        }

        if (IsBeingRecorded(old))
        {
            done(new JoinAnswer(null, null, $"{whose}, of which something is being recorded"));
            return;
        }

        StoreRecord record = old.Record.Clone();
        record.Replaced = true;
        lead.StoreWishes.Record(old, record, committed =>
        {
            if (committed)
            {
                lead.Joins.Take(request, done);
            }
            else
            {
                done(new JoinAnswer(null, null, $"{whose}, and it is not known whether its loss was recorded"));
            }
        });
    }

    /// <summary>
    /// Whether a replaced store lives after all: its heartbeats are heard, too, and no other store has its address.
    /// A store that had taken the address and is unreachable now is given up first, so that its replicas are
    /// re-created, and are counted in the first response to the store that is back.
    /// </summary>
    public bool TryTakeBack(StoreEntry store, StoreReport report)
    {
        if (lead.Driver.SilentSince.ContainsKey(store.Id)
            || PeerAddress.Normalise(report.Info?.PeerAddress ?? "") is null)
        {
            return false;
        }

        StoreEntry[] there = [.. lead.Stores.Sharing(report.Info!)];
        foreach (StoreEntry successor in there.Where(other => !lead.Liveness.IsUp(other) && !IsBeingRecorded(other)))
        {
            StoreRecord record = successor.Record.Clone();
            record.Replaced = true;
            lead.StoreWishes.Record(successor, record, static _ => { });
        }

        return there.Length == 0;
    }

    /// <summary>The given-up stores whose address this store has.</summary>
    public IEnumerable<StoreEntry> PredecessorsOf(StoreEntry store) =>
        lead.Stores.All.Where(old => old.IsGivenUp && store.Info.HasAddressOf(old.Info));

    /// <summary>
    /// The peers that the store's predecessors have, or have lost in an unsafe recovery. While not all regions are
    /// known, it is one more.
    /// </summary>
    public int UnreplacedBy(StoreEntry store)
    {
        StoreEntry[] predecessors = [.. PredecessorsOf(store)];
        if (predecessors.Length == 0 && !lead.Stores.Removed.Any(store.Info.Replaces))
        {
            return 0;
        }

        int count = predecessors.Sum(old => lead.Regions.HoldingOf(old.Id).Held.Count);
        if (lead.Stores.VotersMin is var votersMin && lead.Stores.HasLostStores)
        {
            count += lead.Regions.All.Count(region => LacksVoter(region.Descriptor, store.Id, votersMin));
        }

        return lead.Liveness.CheckComplete() ? count : count + 1;
    }

    /// <summary>Records stores that unsafe recovery went on without: it works without placement.</summary>
    public void NoteLost()
    {
        foreach (StoreEntry store in lead.Stores.All.ToArray())
        {
            if (!store.Record.Lost && !IsBeingRecorded(store) && lead.Driver.State.IsLost(store.Id))
            {
                StoreRecord record = store.Record.Clone();
                record.Lost = true;
                lead.StoreWishes.Record(store, record, static _ => { });
            }
        }
    }

    /// <summary>
    /// Removes given-up stores that hold no peers any more from the cluster. A replaced one is kept for a while, in
    /// case it comes back.
    /// </summary>
    public void RemoveEmpty()
    {
        foreach (StoreEntry store in lead.Stores.All.Where(static store => store.IsGivenUp).ToArray())
        {
            if ((store.Record.Lost || lead.Liveness.SilentMs(store) >= lead.Options.StoreDownMs)
                && !IsBeingRecorded(store)
                && lead.StoreWishes.RefuseRemoval(store) is null)
            {
                StoreRecord record = store.Record.Clone();
                record.Removed = true;
                lead.StoreWishes.Record(store, record, static _ => { });
            }
        }
    }

    private static bool LacksVoter(RegionDescriptor region, StoreId store, int votersMin) =>
        region.Peers.Count(static peer => peer.Role == PeerRole.Voter) < votersMin
        && !region.Peers.Any(peer => peer.Store == store && peer.Role == PeerRole.Voter);

    private bool IsBeingRecorded(StoreEntry store) => lead.Records.IsOpen(PlacementRecords.StoreKey(store.Id));
}
