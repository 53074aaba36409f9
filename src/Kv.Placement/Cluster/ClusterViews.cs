using Kv.Base;
using Kv.Placement.Balance;
using Kv.Placement.Driver;
using Kv.Placement.Operators;
using Kv.Protocol;
using Kv.Protocol.Placement.V1;
using Kv.Protocol.V1;

namespace Kv.Placement.Cluster;

/// <summary>Makes the values that decisions are computed from: views of stores, of regions, and of the whole.</summary>
internal sealed class ClusterViews(Leadership lead)
{
    private (string Inputs, StoreGroups Groups) _derived = ("", StoreGroups.None);

    /// <summary>The stores as the current scheduling round found them.</summary>
    public IReadOnlyList<StoreView> StoresSeen { get; private set; } = [];

    /// <summary>A scheduling round begins with these stores.</summary>
    public void See(IReadOnlyList<StoreView> stores) => StoresSeen = stores;

    /// <summary>They are derived again only when the stores or their places change: it visits every region.</summary>
    public StoreGroups Groups()
    {
        int size = lead.Options.UsesStoreGroups ? lead.Options.VotersPerRegion : 0;
        StoreView[] stores = [.. StoresSeen.Where(static store => store.WhyNoPeers is null)];
        string inputs = size + string.Concat(stores.Select(static s => $" {s.Id}:{string.Join('/', s.Location)}"));
        if (inputs != _derived.Inputs)
        {
            IEnumerable<StoreId[]> voterSets = lead.Regions.All.Select(static region => region.Descriptor.Peers
                .Where(static peer => peer.Role == PeerRole.Voter).Select(static peer => peer.Store).ToArray());
            _derived = (inputs, StoreGroups.Derive(stores, voterSets, size));
        }

        return _derived.Groups;
    }

    /// <summary>The cluster, with the stores as the current round found them.</summary>
    public Picture Draw() => Draw(StoresSeen);

    /// <summary>The cluster, with the stores as they are now: this round may have begun moves of peers.</summary>
    public Picture DrawNow() => Draw([.. lead.Stores.All.Select(Of)]);

    /// <summary>Some regions as if there were no others.</summary>
    public ClusterView Draw(IEnumerable<RegionEntry> regions) =>
        new(StoresSeen, [.. regions.Where(static region => !region.LeaderStore.IsNone).Select(Of)]);

    public StoreView Of(StoreEntry store) =>
        new(store.Id, store.Reported && lead.Liveness.IsUp(store),
            store.Stopping && lead.Liveness.IsReportCurrent(store))
        {
            Draining = store.Record.Draining || lead.Stores.IsLeaving(store),
            Down = lead.Liveness.IsDown(store),
            Stalled = store.Stalled && lead.Liveness.IsReportCurrent(store),
            Replaced = store.Record.Replaced,
            Lost = store.Record.Lost,
            Health = HealthOf(store),
            FreeBytes = store.Load is { FreeBytes: > 0 } load
                ? (long)Math.Min(load.FreeBytes, long.MaxValue)
                : long.MaxValue,
            Space = SpaceOf(store) with { MarginBytes = store.Load?.MarginBytes ?? 0 },
            CatchesUp = store.Load is { CatchesUp: true },
            LeadersEvicted = store.Record.LeadersEvicted,
            Lacks = store.Place.Lacks,
            LeadersPreferred = store.Place.LeadersPreferred,
            Location = store.Place.Location,
            Room = lead.Stores.PeerMovesMax(store) - lead.Operators.CountMoves(store.Id),
        };

    public StoreHealth HealthOf(StoreEntry store)
    {
        if (store.Load is not { } report)
        {
            return default;
        }

        Slowness? slowness = lead.Liveness.IsUp(store) ? report.Slowness : null;
        return StoreHealth.Judge(report.Crowded, report.DiskFull, slowness, store.Links);
    }

    public RegionView Of(RegionEntry region)
    {
        RegionDescriptor descriptor = region.Descriptor;
        var peers = new PeerView[descriptor.Peers.Count];
        for (int i = 0; i < peers.Length; i++)
        {
            PeerDescriptor peer = descriptor.Peers[i];
            string? stopped = lead.Liveness.WhyStopped(peer.Id);
            bool upToDate = stopped is null && region.AppliedOn(peer.Store) is { } applied
                && applied + lead.Options.LagEntriesMax >= region.Committed
                && !lead.Links.LacksQuorum(descriptor, peer.Store);
            peers[i] = new PeerView(peer.Id, peer.Store, peer.Role == PeerRole.Voter, upToDate) { Stopped = stopped };
        }

        Operator? open = lead.Operators.Find(descriptor.Id);
        StoreId movingTo = open?.LeaderGoesTo ?? default;
        bool resting = (open is not null && movingTo.IsNone) || descriptor.IsJoint
            || lead.Operators.IsResting(descriptor.Id) || lead.Operators.IsTakingOver(descriptor.Id);
        return new RegionView(descriptor.Id, descriptor.Epoch, region.Leader, movingTo, resting, peers)
        {
            Bytes = (long)region.Bytes,
            LedBefore = region.LedBefore(lead.Now),
            Avoided = region.Avoided(lead.Now),
            LoadSettles = lead.Now < region.LoadSettlesUntil,
            PeersSettle = lead.Now < region.PeersSettleUntil,
            Requests = (long)region.RequestsPerSecond,
            Planned = open?.StoresAfter(descriptor),
        };
    }

    private StoreSpace SpaceOf(StoreEntry store)
    {
        long held = lead.Regions.HoldingOf(store.Id).Bytes;
        long arriving = 0;
        long leaving = 0;
        foreach (Operator open in lead.Operators.MovesOf(store.Id))
        {
            if (lead.Regions.Find(open.Region) is not { } region)
            {
                continue;
            }

            // A new peer is in the region at once, but takes space only when its store reports it.
            long bytes = (long)region.Bytes;
            bool isPeer = region.Descriptor.PeerOn(store.Id) is not null;
            if (open.StoresAfter(region.Descriptor)?.Contains(store.Id) != true)
            {
                leaving += isPeer ? bytes : 0;
            }
            else if (region.AppliedOn(store.Id) is null)
            {
                arriving += bytes;
                held -= isPeer ? bytes : 0;
            }
        }

        long spare = SpareBytesOf(store.Load);
        var space = new StoreSpace(held, held + spare, spare) { PeakCapacityBytes = store.Capacity.Value };
        return space.Receive(arriving).Give(leaving);
    }

    /// <summary>A store without a disk reports no spare bytes.</summary>
    private static long SpareBytesOf(StoreReport? report) => report is { HasSpareBytes: true }
        ? Math.Clamp(report.SpareBytes, -StoreSpace.UnlimitedBytes, StoreSpace.UnlimitedBytes)
        : StoreSpace.UnlimitedBytes;

    private Picture Draw(IReadOnlyList<StoreView> stores)
    {
        var shares = new OpenShares();
        foreach (Operator open in lead.Operators.All)
        {
            if (lead.Regions.Find(open.Region) is { } region)
            {
                open.AddTo(shares, region);
            }
        }

        // Regions that are being spread among themselves are left alone by all other schedulers.
        return new Picture(stores, lead.Regions, shares, region => lead.Scattering.Contains(region.Descriptor.Id)
            ? Of(region) with { Resting = true }
            : Of(region));
    }
}
