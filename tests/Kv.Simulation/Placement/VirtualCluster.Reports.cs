using System.Buffers.Binary;
using Google.Protobuf;
using Kv.Protocol;
using Kv.Protocol.Placement.V1;
using Kv.Protocol.V1;
using RegionEpoch = Kv.Protocol.V1.RegionEpoch;

namespace Kv.Simulation.Placement;

/// <summary>Reports as stores send them, with the same pauses and limits.</summary>
internal sealed partial class VirtualCluster
{
    private const int SilenceMs = 1_000;
    private const int ReportSoonMs = 100;
    private const int ReportIntervalMs = 1_000;
    private const int RefreshMs = 15_000;
    private const int RegionsPerReportMax = 4_096;
    private const ulong Entries = 1_000_000;

    /// <summary>Term of the placement that stores know.</summary>
    public ulong PlacementTerm { get; set; }

    /// <summary>Everything is told again after so long for each peer of a store; 0 = only when asked.</summary>
    public int SweepMsPerPeer { get; init; }

    /// <summary>Size of each store's disk.</summary>
    public ulong DiskBytes { get; init; }

    /// <summary>Where reports go.</summary>
    public required Action<StoreReport> Send { get; init; }

    /// <summary>The store that runs placement begins, or ends, to miss the heartbeats of another.</summary>
    public required Action<VirtualStore, bool> Contact { get; init; }

    /// <summary>The store tells something then, unless it does so earlier.</summary>
    public void TellAt(VirtualStore store, long atMs)
    {
        if (store.IsUp && (store.DueMs < _time.NowMs || store.DueMs > atMs))
        {
            store.DueMs = atMs;
            _time.After(atMs - _time.NowMs, () => MaybeTell(store));
        }
    }

    private void MaybeTell(VirtualStore store)
    {
        if (!store.IsUp || store.DueMs != _time.NowMs)
        {
            return;
        }

        MarkWhatIsDue(store);
        Send(Report(store));
        store.ToldMs = _time.NowMs;
        store.DueMs = 0;
        TellAt(store, _time.NowMs + (store.ToTellCount > 0 ? ReportSoonMs : ReportIntervalMs));
    }

    private void MarkWhatIsDue(VirtualStore store)
    {
        long now = _time.NowMs;
        long sweepMs = Math.Max(RefreshMs, (long)store.Regions.Count * SweepMsPerPeer);
        if (store.SweepsSoon || (SweepMsPerPeer > 0 && now - store.SweptMs >= sweepMs))
        {
            store.SweepsSoon = false;
            store.IsSweeping = true;
            store.SweptMs = now;
            store.RefreshedMs = now;
            store.Bytes = CountBytes(store);
            store.SweepSince = store.Sequence + 1;
            store.Regions.ForEach(store.Mark);
            return;
        }

        bool refreshes = now - store.RefreshedMs >= RefreshMs;
        if (refreshes)
        {
            store.RefreshedMs = now;
            store.Bytes = CountBytes(store);
        }

        foreach (int place in store.Busy)
        {
            if (refreshes || Regions[place].Leader == store.Number)
            {
                store.Mark(place);
            }
        }
    }

    private StoreReport Report(VirtualStore store)
    {
        var report = new StoreReport
        {
            StoreId = store.Info.Id,
            Incarnation = store.Info.Incarnation,
            Info = store.Info,
            DataBytes = store.Bytes,
            FreeBytes = store.Bytes < DiskBytes ? DiskBytes - store.Bytes : 0,
            SpareBytes = (long)DiskBytes - (long)store.Bytes,
            PeerCount = (uint)store.Regions.Count,
            LeaderCount = (uint)store.Leaders,
            Sequence = ++store.Sequence,
            PlacementTerm = PlacementTerm,
        };
        report.Refusals.AddRange(store.Refusals);
        store.Refusals.Clear();
        while (report.Regions.Count < RegionsPerReportMax && store.TryTakeMarked(out int place))
        {
            if (Regions[place].Id != 0 && Regions[place].PeerOn(store.Number) is int peer and >= 0)
            {
                report.Regions.Add(Report(in Regions[place], peer));
            }
        }

        if (store.IsSweeping && store.ToTellCount == 0)
        {
            report.Full = true;
            report.FullSince = store.SweepSince;
            store.IsSweeping = false;
        }

        return report;
    }

    private RegionReport Report(in SimRegion region, int peer)
    {
        SimPeer own = region.Peers[peer];
        int leader = region.Leader == SimRegion.Nobody ? -1 : region.PeerOn(region.Leader);
        bool leads = region.Leader == own.Store;
        ulong requests = leads ? Loads.Requests(region, _time.NowMs) : 0;
        return new RegionReport
        {
            Region = Message(region),
            LeaderPeerId = leader < 0 ? 0 : region.Peers[leader].Id,
            Term = region.Term,
            Committed = Entries,
            Applied = own.IsCaughtUp ? Entries : 0,
            Leads = leads,
            Bytes = own.IsCaughtUp ? Loads.Bytes(region, _time.NowMs) : 0,
            RequestsPerSecond = requests,
            Asleep = requests == 0,
        };
    }

    public ulong CountBytes(VirtualStore store)
    {
        ulong sum = 0;
        foreach (int place in store.Regions)
        {
            sum += Loads.Bytes(Regions[place], _time.NowMs);
        }

        return sum;
    }

    private static ByteString Key(ulong key)
    {
        byte[] bytes = new byte[1 + sizeof(ulong)];
        bytes[0] = KeySpace.UserPrefix;
        BinaryPrimitives.WriteUInt64BigEndian(bytes.AsSpan(1), key);
        return UnsafeByteOperations.UnsafeWrap(bytes);
    }

    private Region Message(in SimRegion region)
    {
        var message = new Region
        {
            Id = region.Id,
            StartKey = region.Start == 0 ? UnsafeByteOperations.UnsafeWrap(KeySpace.UserStart) : Key(region.Start),
            EndKey = region.End == 0 ? UnsafeByteOperations.UnsafeWrap(KeySpace.UserEnd) : Key(region.End),
            Epoch = new RegionEpoch { ConfVersion = region.ConfVersion, Version = region.Version },
        };
        for (int i = 0; i < region.PeerCount; i++)
        {
            SimPeer peer = region.Peers[i];
            message.Peers.Add(new Peer { Id = peer.Id, StoreId = Stores[peer.Store].Info.Id, Role = peer.Role });
        }

        return message;
    }
}
