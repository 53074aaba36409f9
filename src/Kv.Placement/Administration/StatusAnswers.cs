using Kv.Placement.Balance;
using Kv.Placement.Cluster;
using Kv.Placement.Driver;
using Kv.Placement.Schedulers;
using Kv.Protocol;
using Kv.Protocol.Placement.V1;
using Kv.Protocol.V1;

namespace Kv.Placement.Administration;

/// <summary>Answers administrators what placement knows of the cluster, its stores, regions and schedulers.</summary>
internal sealed class StatusAnswers(Leadership lead)
{
    private const int HotRegionsDefault = 20;

    public void Ask(ClusterStatusRequest request, Action<Answer<ClusterStatusResponse>> done)
    {
        _ = request;
        var response = new ClusterStatusResponse
        {
            ClusterId = lead.Cluster.ClusterId,
            PlacementTerm = lead.Term,
            RegionCount = (uint)lead.Regions.Count,
            RegionsWithoutLeader = (uint)lead.Liveness.LeaderlessCount,
            Complete = lead.Liveness.CheckComplete(),
            ProtocolVersion = lead.Driver.State.ProtocolInForce,
            PolicyVersion = lead.Driver.State.Policy.Version,
            NewestProtocol = ProtocolVersion.Newest,
            Standby = lead.Standby.Progress,
            ArchivedUnixMs = lead.Archive.UnixMs,
            LastBackupUnixMs = lead.LastBackup.UnixMs,
            Quotas = { lead.Quotas.All },
        };
        response.Stores.AddRange(lead.Stores.All.Select(Of));
        if (response.ProtocolVersion < ProtocolVersion.Newest)
        {
            response.OlderStores.AddRange(lead.Protocol.Older.Select(static store => store.Value));
        }

        done(new Answer<ClusterStatusResponse>(response));
    }

    public void Ask(RegionListRequest request, Action<Answer<RegionListResponse>> done) =>
        WhenRegionsAreKnown(lead.Wishes.LimitOf(default), done, () => List(request, done));

    public void Ask(HotRegionsRequest request, Action<Answer<HotRegionsResponse>> done) =>
        WhenRegionsAreKnown(lead.Wishes.LimitOf(default), done, () => ListHot(request, done));

    /// <summary>A placement that has just taken over knows only the regions that were reported to it so far.</summary>
    private void WhenRegionsAreKnown<T>(WishLimit limit, Action<Answer<T>> done, Action answer)
        where T : class
    {
        if (!lead.IsOver && (lead.Liveness.CheckComplete() || !lead.Regions.HasGap()))
        {
            answer();
        }
        else if (!lead.Wishes.TryWait(limit, () => WhenRegionsAreKnown(limit, done, answer)))
        {
            done(lead.IsOver ? default : Answer<T>.No("not all stores have reported their regions yet, try again"));
        }
    }

    private void List(RegionListRequest request, Action<Answer<RegionListResponse>> done)
    {
        int limit = request.Limit == 0 || request.Limit > lead.Options.RoutesPerAnswerMax
            ? lead.Options.RoutesPerAnswerMax
            : (int)request.Limit;
        var response = new RegionListResponse();

        // The system region lies before all keys: it is on the first page only.
        byte[] start = request.StartKey.IsEmpty ? KeySpace.SystemStart : KeySpace.ToInternal(request.StartKey.Span);
        foreach (RegionEntry region in lead.Regions.From(start))
        {
            if (response.Regions.Count == limit)
            {
                response.More = true;
                response.NextKey = region.Descriptor.ToUserMessage().StartKey;
                break;
            }

            response.Regions.Add(Of(region));
        }

        done(new Answer<RegionListResponse>(response));
    }

    private void ListHot(HotRegionsRequest request, Action<Answer<HotRegionsResponse>> done)
    {
        int limit = request.Limit == 0
            ? HotRegionsDefault
            : (int)Math.Min(request.Limit, lead.Options.RoutesPerAnswerMax);
        var busiest = new PriorityQueue<RegionEntry, (ulong, ulong)>();
        foreach (RegionEntry region in lead.Regions.All.Where(static region => region.RequestsPerSecond > 0))
        {
            busiest.Enqueue(region, (region.RequestsPerSecond, ulong.MaxValue - region.Descriptor.Id.Value));
            if (busiest.Count > limit)
            {
                busiest.Dequeue();
            }
        }

        var response = new HotRegionsResponse();
        while (busiest.TryDequeue(out RegionEntry? region, out _))
        {
            response.Regions.Insert(0, Of(region));
        }

        done(new Answer<HotRegionsResponse>(response));
    }

    public void Ask(SchedulerListRequest request, Action<Answer<SchedulerListResponse>> done)
    {
        _ = request;
        var response = new SchedulerListResponse();
        response.Schedulers.AddRange(lead.Schedulers.All.Select(Of));
        done(new Answer<SchedulerListResponse>(response));
    }

    public RegionStatus Of(RegionEntry region)
    {
        bool isLed = lead.Liveness.IsLed(region);
        return new RegionStatus
        {
            Region = region.Descriptor.ToUserMessage(),
            LeaderPeerId = isLed ? region.Leader.Value : 0,
            LeaderStoreId = isLed ? region.LeaderStore.Value : 0,
            Term = region.Term,
            Bytes = region.Bytes,
            Keys = region.Keys,
            System = region.Descriptor.IsSystem,
            Asleep = region.Asleep,
            IsLost = region.IsLost,
            Committed = region.Committed,
            Applied = region.Applied,
            RequestsPerSecond = region.RequestsPerSecond,
            WritesPerSecond = region.WritesPerSecond,
        };
    }

    public SchedulerStatus Of(Scheduler scheduler)
    {
        var status = new SchedulerStatus
        {
            Name = scheduler.Name,
            Does = scheduler.Does,
            Paused = scheduler.IsPaused,
            Open = (uint)scheduler.OpenCount,
            Begun = lead.Operators.CountBegun(scheduler),
            State = scheduler.Explain().Why.ToString(),
        };
        status.Settings.AddRange(scheduler.Settings);
        return status;
    }

    public StoreStatus Of(StoreEntry store)
    {
        StoreHolding holding = lead.Regions.HoldingOf(store.Id);

        // Until all stores have reported their regions, the store's own counts are more accurate.
        StoreReport? told = lead.Liveness.CheckComplete() ? null : store.Load;
        bool isUp = lead.Liveness.IsUp(store);
        bool isCutOff = lead.Links.IsCutFromPlacement(store);
        StoreInfo info = store.Info.Clone();
        info.Labels.Clear();
        info.Labels.Add(store.Labels());
        var status = new StoreStatus
        {
            Store = info,
            State = isCutOff ? StoreState.Up
                : !isUp ? StoreState.Silent
                : store.Reported ? StoreState.Up
                : StoreState.Unknown,
            LeaderCount = told?.LeaderCount ?? (uint)holding.Led.Count,
            PeerCount = told?.PeerCount ?? (uint)holding.Held.Count,
            LastHeartbeatMsAgo = (ulong)Math.Max(0, lead.Liveness.SilentMs(store)),
            DataBytes = store.Load?.DataBytes ?? 0,
            LogBytes = store.Load?.LogBytes ?? 0,
            FreeBytes = store.Load?.FreeBytes ?? 0,
            Drain = store.Record.Draining ? lead.Drains.Of(store) : null,
            RequestsPerSecond = (ulong)holding.Requests,
            ReadsPerSecond = (ulong)holding.Reads,
            WritesPerSecond = (ulong)holding.Writes,
            PeerMovesMax = (uint)lead.Stores.PeerMovesMax(store),
            LeadersEvicted = store.Record.LeadersEvicted,
            Repair = lead.Drains.RepairOf(store),
            NotReady = lead.Liveness.WhyNotReady(store) ?? "",
            WritePressure = isUp ? store.Load?.WritePressure : null,
        };
        StoreView shown = lead.Views.Of(store) with { Stalled = lead.Liveness.ReportsAStall(store) };
        status.Troubles.AddRange(Troubles(shown, isCutOff, lead.Links.CutFrom(store).Count > 0));
        return status;
    }

    private static IEnumerable<string> Troubles(StoreView store, bool isCutOff, bool hasCutLink) =>
        new[]
        {
            (store.Lost, "lost"), (store.Replaced && !store.Lost, "replaced"), (store.Down, "down"),
            (store.Health.IsFull, "full"), (store.Health is { IsLowOnSpace: true, IsFull: false }, "crowded"),
            (store.Health.HasSlowDisk, "slow"), (store.Health.IsFar, "far"),
            (store.Stalled, "stalled"), (store.Health.HasBadNetwork, "bad network"), (hasCutLink, "cut link"),
            (isCutOff, "cut from placement"),
            (store.Stopping && !store.Stalled, "stopping"),
        }.Where(static trouble => trouble.Item1).Select(static trouble => trouble.Item2);
}
