using Kv.Base;
using Kv.Placement.Balance;
using Kv.Placement.Cluster;
using Kv.Placement.Driver;
using Kv.Protocol.Placement.V1;
using Kv.Protocol.V1;

namespace Kv.Placement.Administration;

/// <summary>How far stores are drained or repaired, and what keeps the rest of their peers there.</summary>
internal sealed class Drains(Leadership lead)
{
    public const string UnknownRegions =
        "no running store has reported a region for some keys, so this store's replicas are not all known";

    private readonly Dictionary<StoreId, MovePace> _began = [];

    /// <summary>
    /// How much of a region's snapshot has arrived. It stays known until the peer that it replaces is removed.
    /// </summary>
    private readonly Dictionary<RegionId, uint> _arrivedPerMille = [];

    public void NoteSnapshots(IEnumerable<SnapshotProgress> receiving)
    {
        foreach (SnapshotProgress snapshot in receiving)
        {
            _arrivedPerMille[new RegionId(snapshot.RegionId)] = Math.Min(snapshot.PerMille, 1_000);
        }
    }

    /// <summary>The wish to drain the store has changed.</summary>
    public void Forget(StoreId store) => _began.Remove(store);

    /// <summary>What is left to re-create of a store that is down; null = it is not down.</summary>
    public StoreDrain? RepairOf(StoreEntry store) => lead.Liveness.IsDown(store) ? Of(store) : null;

    /// <summary>Sums up all repairs. Called in every round, so that their pace is known from their start.</summary>
    public (long BytesLeft, long MsLeft) TrackRepairs()
    {
        ForgetFinishedSnapshots();
        long bytesLeft = 0;
        long msLeft = 0;
        foreach (StoreEntry store in lead.Stores.All)
        {
            if (lead.Liveness.IsDown(store))
            {
                StoreHolding holding = lead.Regions.HoldingOf(store.Id);
                bytesLeft += BytesLeft(holding);
                msLeft = Math.Max(msLeft, (long)MsLeft(store, holding));
            }
            else if (!store.Record.Draining || WhyBlocked(store) is not null)
            {
                Forget(store.Id);
            }
        }

        return (bytesLeft, msLeft);
    }

    /// <summary>Null = the store is not down, or nothing of it is left to re-create.</summary>
    public CurrentReason? ExplainRepair(StoreEntry store)
    {
        if (RepairOf(store) is not { PeersLeft: > 0 } repair)
        {
            return null;
        }

        bool isBlocked = repair.Blocked.Length > 0;
        var why = new Why(isBlocked ? Reason.RepairBlocked : Reason.RepairGoes)
        {
            Store = store.Id,
            Count = repair.PeersLeft,
            Of = (long)repair.BytesLeft,
            Name = repair.Blocked,
        };
        return new CurrentReason(why, isBlocked, (long)repair.MsLeft, CauseOfBlock(store));
    }

    public StoreDrain Of(StoreEntry store)
    {
        StoreHolding holding = lead.Regions.HoldingOf(store.Id);
        if (!lead.Liveness.CheckComplete())
        {
            return new StoreDrain
            {
                PeersLeft = store.Load?.PeerCount ?? 0,
                BytesLeft = store.Load?.DataBytes ?? 0,
                Blocked = "placement has just taken over, and not all stores have reported their regions yet",
            };
        }

        if (holding.Held.Count == 0 && lead.Regions.HasGap())
        {
            return new StoreDrain { Blocked = UnknownRegions };
        }

        return new StoreDrain
        {
            PeersLeft = (uint)holding.Held.Count,
            BytesLeft = (ulong)BytesLeft(holding),
            MsLeft = MsLeft(store, holding),
            Blocked = WhyBlocked(store)?.Text ?? "",
        };
    }

    public CurrentReason Explain(StoreEntry store)
    {
        StoreDrain drain = Of(store);
        Reason reason = drain.Blocked.Length > 0 ? Reason.DrainBlocked
            : drain.PeersLeft == 0 ? Reason.DrainDone
            : Reason.DrainGoes;
        var why = new Why(reason)
        {
            Store = store.Id,
            Count = drain.PeersLeft,
            Of = (long)drain.BytesLeft,
            Name = drain.Blocked,
        };
        return new CurrentReason(why, Blocks: reason == Reason.DrainBlocked, (long)drain.MsLeft, CauseOfBlock(store));
    }

    private Why? CauseOfBlock(StoreEntry store) =>
        lead.Liveness.CheckComplete() ? WhyBlocked(store)?.Cause : lead.Liveness.WhyIncomplete().Why;

    private ulong MsLeft(StoreEntry store, StoreHolding holding)
    {
        if (WhyBlocked(store) is not null)
        {
            Forget(store.Id);
            return 0;
        }

        long bytesLeft = BytesLeft(holding);
        if (!_began.TryGetValue(store.Id, out MovePace pace))
        {
            pace = new MovePace(lead.Now, holding.Held.Count, bytesLeft);
            if (IsLeaving(store))
            {
                _began.Add(store.Id, pace);
            }
        }

        return (ulong)pace.MsLeft(lead.Now, holding.Held.Count, bytesLeft);
    }

    private bool IsLeaving(StoreEntry store) => store.Record.Draining || lead.Liveness.IsDown(store);

    private long BytesLeft(StoreHolding holding)
    {
        long bytes = holding.Bytes;
        foreach ((RegionId id, uint perMille) in _arrivedPerMille)
        {
            if (lead.Regions.Find(id) is { } region && holding.Held.Contains(region))
            {
                bytes -= (long)(region.Bytes * (perMille / 1_000.0));
            }
        }

        return Math.Max(0, bytes);
    }

    private void ForgetFinishedSnapshots()
    {
        foreach (RegionId id in _arrivedPerMille.Keys.Where(id => !HasLeavingPeer(id)).ToArray())
        {
            _arrivedPerMille.Remove(id);
        }
    }

    private bool HasLeavingPeer(RegionId id) => lead.Regions.Find(id) is { } region && region.Descriptor.Peers.Any(
        peer => lead.Stores.TryFind(peer.Store, out StoreEntry? store) && IsLeaving(store));

    /// <summary>Peers that the region will have once its open operator is done.</summary>
    private int CountPeersSoon(RegionEntry region) => lead.Views.Of(region) is { Planned: { } planned }
        ? planned.Count
        : region.Descriptor.Peers.Count;

    /// <summary>
    /// Why none of the store's peers can go to another store, and the reason whose next step helps; null = some can.
    /// </summary>
    private (string Text, Why Cause)? WhyBlocked(StoreEntry leaving)
    {
        HashSet<RegionEntry> held = lead.Regions.HoldingOf(leaving.Id).Held;
        if (held.Count == 0)
        {
            return null;
        }

        int able = lead.Stores.All.Count(store => store != leaving && lead.Views.Of(store).IsEligible);
        int least = held.Min(CountPeersSoon);
        if (able < least)
        {
            return (
                $"a region has {least} peers, each on a store of its own, and {able} other stores can hold peers now: "
                    + "add a store",
                new Why(Reason.NoStoreForPeer) { Count = least });
        }

        if (lead.Schedulers.RepairPeers.WhyOff is { } off)
        {
            return ($"nothing moves peers: {off}", off);
        }

        if (held.All(region => lead.Schedulers.RepairPeers.IsBlocked(region.Descriptor.Id)))
        {
            return (
                "no other eligible store has enough free space for one of its regions: add a store",
                new Why(Reason.NoStoreForPeer) { Count = least });
        }

        RegionEntry first = held.First();
        return held.All(region => lead.Liveness.WhyStuck(region) is not null)
            && lead.Liveness.WhyStuck(first) is { } stuck
            ? ($"none of their regions can change its peers, as region {first.Descriptor.Id}: {stuck}", stuck)
            : null;
    }
}
