using Kv.Base;
using Kv.Placement.Balance;
using Kv.Placement.Cluster;
using Kv.Placement.Driver;
using Kv.Protocol.V1;

namespace Kv.Placement.Administration;

/// <summary>How far stores are drained or repaired, and what keeps the rest of their peers there.</summary>
internal sealed class Drains(Leadership lead)
{
    public const string UnknownRegions =
        "no running store has reported a region for some keys, so this store's replicas are not all known";

    /// <summary>Moving an empty peer takes as long as sending so many bytes.</summary>
    private const long BytesPerPeer = 8L << 20;

    /// <summary>Since when a drain has not been blocked, and how much there was to move: for the time left.</summary>
    private readonly Dictionary<StoreId, (Instant At, long Work, long Bytes)> _began = [];

    /// <summary>The wish to drain the store has changed.</summary>
    public void Forget(StoreId store) => _began.Remove(store);

    /// <summary>What is left to re-create of a store that is down; null = it is not down.</summary>
    public StoreDrain? RepairOf(StoreEntry store) => lead.Liveness.IsDown(store) ? Of(store) : null;

    /// <summary>Sums up all repairs. Called in every round, so that their pace is known from their start.</summary>
    public (long BytesLeft, long MsLeft) TrackRepairs()
    {
        long bytesLeft = 0;
        long msLeft = 0;
        foreach (StoreEntry store in lead.Stores.All)
        {
            if (lead.Liveness.IsDown(store))
            {
                StoreHolding holding = lead.Regions.HoldingOf(store.Id);
                bytesLeft += Math.Max(0, holding.Bytes);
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
            BytesLeft = (ulong)Math.Max(0, holding.Bytes),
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

        long left = holding.Bytes + (holding.Held.Count * BytesPerPeer);
        if (!_began.TryGetValue(store.Id, out (Instant At, long Work, long Bytes) began))
        {
            began = (lead.Now, left, holding.Bytes);
            if (store.Record.Draining || lead.Liveness.IsDown(store))
            {
                _began.Add(store.Id, began);
            }
        }

        // The first peers may have been small: they say nothing of the time that the large ones will take.
        long gone = began.Work - left;
        bool isMostlyData = began.Bytes > began.Work / 2;
        bool isPaceKnown = isMostlyData ? began.Bytes - holding.Bytes > began.Bytes / 20 : gone > began.Work / 20;
        return left > 0 && gone > 0 && isPaceKnown ? (ulong)(lead.Now.MsSince(began.At) * (double)left / gone) : 0;
    }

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

        int able = lead.Stores.All.Count(store => store != leaving && lead.Views.Of(store).MayHold);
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
