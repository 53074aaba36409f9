using System.Globalization;
using Kv.Base;
using Kv.Client.Admin;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Recovery.Text;

namespace Kv.Ctl.Output;

/// <summary>Turns the answers of kv.v1.Admin into reports; names in JSON are the protocol's.</summary>
internal static partial class AdminReports
{
    /// <summary>How a table shows the missing bound of the first or last region.</summary>
    public const string OpenBound = "(open)";

    /// <summary>The cluster, or with <paramref name="isDone"/> false what it would be.</summary>
    public static Report Founded(InitResponse answer, bool isDone)
    {
        Report report = new Report()
            .Fact("founded", "done", Cell.Of(isDone))
            .Fact("cluster", "cluster_id", ClusterId(answer.ClusterId))
            .Fact("founded before", "already", Cell.Of(answer.Already))
            .Fact("regions", "region_count", Cell.Of(answer.RegionCount));
        var list = new ReportList(
            "stores",
            [new("store", "id", IsNumber: true), new("client", "client_address"), new("peer", "peer_address"),
                new("http", "http_address")]);
        foreach (StoreInfo store in answer.Stores)
        {
            list.Rows.Add(
                [Cell.Id(store.Id), Address(store.ClientAddress), Address(store.PeerAddress),
                    Address(store.HttpAddress)]);
        }

        return report.List(list);
    }

    /// <param name="answer">What placement knows.</param>
    /// <param name="isHalfRestored">Whether it holds only a part of a backup; null = not known.</param>
    /// <param name="verdict">Of the health check; null = not known. Plain output has none: its lines are fixed.</param>
    public static Report Status(ClusterStatusResponse answer, bool? isHalfRestored, string? verdict) =>
        new Report()
            .FactNotPlain("health", "health", Cell.OfOrNone(verdict ?? ""))
            .Fact("cluster", "cluster_id", ClusterId(answer.ClusterId))
            .Fact("placement on store", "placement_store_id", Cell.IdOrNone(answer.PlacementStore?.Id ?? 0))
            .Fact("placement term", "placement_term", Cell.Id(answer.PlacementTerm))
            .Fact("all stores reported", "complete", Cell.Of(answer.Complete))
            .Fact("regions", "region_count", RegionCount(answer))
            .Fact("regions without leader", "regions_without_leader", Cell.Of(answer.RegionsWithoutLeader))
            .Fact("protocol in force", "protocol_version", Cell.IdOrNone(answer.ProtocolVersion))
            .Fact(
                "kept back by stores", "older_store_ids",
                answer.OlderStores.Count == 0 ? Cell.None : Cell.List(answer.OlderStores.Select(static id => $"{id}")))
            .Fact("half restored", "half_restored", isHalfRestored is { } half ? Cell.Of(half) : Cell.None)
            .FactNotPlain(
                "last verified backup", "last_backup_unix_ms",
                answer.LastBackupUnixMs == 0 ? Cell.None : BackupReports.PointOf(answer.LastBackupUnixMs))
            .FactNotPlain("archive lag", "archive_lag_ms", StandbyReports.LagSince(answer.ArchivedUnixMs))
            .FactNotPlain("standby", "standby", Cell.Of(answer.Standby is not null))
            .FactNotPlain("standby lag", "standby_lag_ms", StandbyReports.LagOf(answer.Standby))
            .Fact("answered by", "answered_by", Address(answer.AnsweredBy))
            .List(StoreRows(answer.Stores));

    public static Report Regions(IEnumerable<RegionStatus> regions)
    {
        var list = new ReportList(
            "regions",
            [
                new("region", "id", IsNumber: true), new("start", "start_key"), new("end", "end_key"),
                new("leader on", "leader_store_id", IsNumber: true), new("peers on", "store_ids"),
                    new("epoch", "epoch"),
                new("keys", "keys", IsNumber: true), new("size", "bytes", IsNumber: true), new("state", "state"),
            ]);
        foreach (RegionStatus status in regions)
        {
            list.Rows.Add(
                [
                    Cell.Id(status.Region.Id), Bound(status, status.Region.StartKey.Memory),
                        Bound(status, status.Region.EndKey.Memory),
                    Cell.IdOrNone(status.LeaderStoreId), StoreIds(status.Region), Epoch(status.Region),
                    KeyEstimate(status), Cell.Bytes(status.Bytes), Cell.Of(StateOf(status)),
                ]);
        }

        return new Report().List(list);
    }

    /// <summary>A region's range in a few words.</summary>
    public static string RangeText(RegionStatus status)
    {
        if (status.System)
        {
            return "the system region";
        }

        Region region = status.Region;
        string start = region.StartKey.IsEmpty ? "the first key" : ByteText.Format(region.StartKey.Span);
        string end = region.EndKey.IsEmpty ? "the last" : ByteText.Format(region.EndKey.Span);
        return $"{start} to {end}";
    }

    public static Report Region(RegionShowResponse answer)
    {
        RegionStatus status = answer.Status;
        Report report = new Report()
            .Fact("region", "id", Cell.Id(status.Region.Id))
            .Fact("start", "start_key", Bound(status, status.Region.StartKey.Memory))
            .Fact("end", "end_key", Bound(status, status.Region.EndKey.Memory))
            .Fact("epoch", "epoch", Epoch(status.Region))
            .Fact("state", "state", Cell.Of(StateOf(status)))
            .Fact("leader on store", "leader_store_id", Cell.IdOrNone(status.LeaderStoreId))
            .Fact("term", "term", Cell.Id(status.Term))
            .Fact("committed", "committed", Cell.Id(status.Committed))
            .Fact("applied", "applied", Cell.Id(status.Applied))
            .Fact("log first", "log_first", Cell.Id(answer.LogFirst))
            .Fact("log last", "log_last", Cell.Id(answer.LogLast))
            .Fact("lease left", "lease_ms_left", Cell.Ms(answer.LeaseMsLeft))
            .Fact("keys", "keys", Cell.Of(status.Keys))
            .Fact("size", "bytes", Cell.Bytes(status.Bytes))
            .Fact("requests/s", "requests_per_second", Cell.Of(status.RequestsPerSecond));
        var list = new ReportList(
            "peers",
            [
                new("peer", "id", IsNumber: true), new("store", "store_id", IsNumber: true), new("role", "role"),
                    new("state", "state"),
                new("match", "match", IsNumber: true), new("next", "next", IsNumber: true), new("active", "active"),
                new("bytes left", "bytes_left", IsNumber: true, IsPlain: false),
            ]);
        foreach (PeerStatus peer in answer.Peers)
        {
            list.Rows.Add(
                [
                    Cell.Id(peer.Peer.Id), Cell.Id(peer.Peer.StoreId), Cell.Of(RoleName(peer.Peer.Role)),
                        Cell.Of(peer.State),
                    Cell.Id(peer.Match), Cell.Id(peer.Next), Cell.Of(peer.Active), Cell.Bytes(peer.BytesLeft),
                ]);
        }

        return report.List(list);
    }

    /// <summary>Who leads a region now; with <paramref name="isDone"/> false nothing was moved.</summary>
    public static Report Transferred(ulong regionId, TransferLeaderResponse answer, bool isDone) =>
        new Report()
            .Fact("transferred", "done", Cell.Of(isDone))
            .Fact("region", "region_id", Cell.Id(regionId))
            .Fact("leader on store", "leader_store_id", Cell.Id(answer.LeaderStoreId))
            .Fact("term", "term", Cell.IdOrNone(answer.Term));

    /// <summary>What a region has become, or with <paramref name="isDone"/> false, what it is.</summary>
    /// <param name="answer">Its parts.</param>
    /// <param name="isDone">Whether it was split.</param>
    /// <param name="movesLeft">Moves begun to spread the parts; null = they stay where they are.</param>
    public static Report Split(SplitRegionResponse answer, bool isDone, uint? movesLeft)
    {
        Report report = new Report().Fact("split", "done", Cell.Of(isDone));
        if (movesLeft is { } moves)
        {
            report.Fact("moves left", "moves_left", Cell.Of(moves));
        }

        return report.List(Regions(answer.Regions).Lists[0]);
    }

    /// <summary>The region that goes on; with <paramref name="isDone"/> false as it is.</summary>
    public static Report Merged(MergeRegionsResponse answer, bool isDone) =>
        new Report().Fact("merged", "done", Cell.Of(isDone)).List(Regions([answer.Region]).Lists[0]);

    /// <summary>The peers a region has now.</summary>
    public static Report PeersChanged(ChangePeersResponse answer, bool isDone)
    {
        RegionStatus status = answer.Region;
        var list = new ReportList(
            "peers",
            [new("peer", "id", IsNumber: true), new("store", "store_id", IsNumber: true), new("role", "role")]);
        foreach (Peer peer in status.Region.Peers)
        {
            list.Rows.Add([Cell.Id(peer.Id), Cell.Id(peer.StoreId), Cell.Of(RoleName(peer.Role))]);
        }

        return new Report()
            .Fact("changed", "done", Cell.Of(isDone))
            .Fact("region", "region_id", Cell.Id(status.Region.Id))
            .Fact("leader on store", "leader_store_id", Cell.IdOrNone(status.LeaderStoreId))
            .Fact("epoch", "epoch", Epoch(status.Region))
            .List(list);
    }

    /// <summary>Regions that work again, or would, and ranges of which nothing is left.</summary>
    public static Report Recovered(
        IEnumerable<UnsafeRecoveryStep> steps,
        IEnumerable<(ReadOnlyMemory<byte> Start, ReadOnlyMemory<byte> End)> holes,
        bool isDone,
        bool areRecreated)
    {
        var regions = new ReportList(
            "regions",
            [
                new("region", "id", IsNumber: true), new("start", "start_key"), new("end", "end_key"),
                new("from store", "store_id", IsNumber: true), new("lost voters", "lost_voters"),
                new("voters", "voters", IsDetail: true, IsPlain: false),
                new("last log index", "last_index", IsNumber: true),
                new("was stopped", "stopped_copy", IsPlain: false),
            ]);
        foreach (UnsafeRecoveryStep step in steps)
        {
            string lost = $"{step.LostVoters} of {step.Voters}";
            regions.Rows.Add(
                [
                    Cell.Id(step.RegionId), InternalStart(step.StartKey), InternalEnd(step.EndKey),
                    Cell.Id(step.StoreId), Cell.Of((ulong)step.LostVoters) with { Table = lost, Plain = lost },
                    Cell.Of((ulong)step.Voters), Cell.Id(step.LastIndex), Cell.Of(step.IsStoppedCopy),
                ]);
        }

        string heading = areRecreated ? "re-created from" : "no copy left from";
        var gone = new ReportList("no_copy_left", [new(heading, "start_key"), new("to", "end_key")]);
        foreach ((ReadOnlyMemory<byte> start, ReadOnlyMemory<byte> end) in holes)
        {
            gone.Rows.Add([InternalStart(start), InternalEnd(end)]);
        }

        Report report = new Report().Fact("recovered", "done", Cell.Of(isDone));
        report = areRecreated ? report.Fact("re-created", "recreated", Cell.Of(true)) : report;
        return report.List(regions).List(gone);
    }

    public static Cell Bound(ReadOnlyMemory<byte> key) =>
        key.IsEmpty ? Cell.Key(key) with { Table = OpenBound } : Cell.Key(key);

    private static Cell InternalStart(ReadOnlyMemory<byte> key) => key.Span[0] == KeySpace.SystemPrefix
        ? Cell.None
        : Bound(KeySpace.StartToUser(key.Span).ToArray());

    private static Cell InternalEnd(ReadOnlyMemory<byte> key) => key.Span.SequenceEqual(KeySpace.SystemEnd)
        ? Cell.None
        : Bound(KeySpace.EndToUser(key.Span).ToArray());

    private static Cell ClusterId(ulong id)
    {
        string text = new ClusterId(id).ToString();
        return id == 0 ? Cell.None : Cell.Of(text);
    }

    // The system region's range is not made of the caller's keys.
    private static Cell Bound(RegionStatus status, ReadOnlyMemory<byte> key) => status.System ? Cell.None : Bound(key);

    // Keys are counted only where a region is shown: none in a region with data means that nobody has estimated them.
    private static Cell KeyEstimate(RegionStatus status) =>
        status is { Keys: 0, Bytes: > 0 } ? Cell.None : Cell.Of(status.Keys);

    private static Cell Address(string address) => Cell.OfOrNone(address);

    private static Cell Epoch(Region region) => Cell.Of(
        string.Create(CultureInfo.InvariantCulture, $"{region.Epoch?.ConfVersion ?? 0}.{region.Epoch?.Version ?? 0}"));

    private static Cell StoreIds(Region region)
    {
        ulong[] ids = region.Peers.Select(peer => peer.StoreId).Order().ToArray();
        string text = string.Join(',', ids);
        ulong[] learn = [.. region.Peers.Where(static peer => peer.Role == PeerRole.Learner).Select(
            static peer => peer.StoreId).Order()];
        string shown = learn.Length == 0 ? text
            : $"{string.Join(',', ids.Except(learn))}, learning: {string.Join(',', learn)}";
        return Cell.Ids(ids) with { Table = shown, Plain = text };
    }

    private static string StateOf(RegionStatus status) => status switch
    {
        { IsLost: true } => "keys lost",
        { LeaderStoreId: 0 } => "no leader",
        { System: true } => "system",
        { Asleep: true } => "asleep",
        _ => "awake",
    };

    private static string RoleName(PeerRole role) => role switch
    {
        PeerRole.Voter => "voter",
        PeerRole.Learner => "learner",
        PeerRole.IncomingVoter => "incoming voter",
        PeerRole.DemotingVoter => "demoting voter",
        PeerRole.LeavingVoter => "leaving voter",
        _ => "unknown",
    };

    /// <summary>A new placement driver knows only the regions of the stores that have reported to it.</summary>
    private static Cell RegionCount(ClusterStatusResponse answer)
    {
        var count = Cell.Of(answer.RegionCount);
        return answer.Complete ? count : count with { Table = $"at least {count.Table}" };
    }
}
