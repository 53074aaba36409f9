using Kv.Ctl.Text;
using Kv.Protocol.V1;
using Kv.Recovery.Text;

namespace Kv.Ctl.Output;

/// <summary>Stores.</summary>
internal static partial class AdminReports
{
    public static Report Stores(StoreListResponse answer) => new Report().List(StoreRows(answer.Stores));

    /// <summary>A store of which something was changed, or with <paramref name="isDone"/> false could be.</summary>
    public static Report StoreChanged(StoreStatus store, bool isDone) =>
        StoreFacts(new Report().Fact("recorded", "done", Cell.Of(isDone)), store);

    /// <summary>All that is known of one store, and why it is as it is.</summary>
    public static Report Store(StoreStatus status, IEnumerable<Explanation> explanations) =>
        StoreFacts(new Report(), status).List(ExplanationRows(explanations));

    private static Report StoreFacts(Report report, StoreStatus status)
    {
        StoreInfo store = status.Store;
        return report
            .Fact("store", "id", Cell.Id(store.Id))
            .Fact("state", "state", Cell.Of(StateName(status.State)))
            .Fact("troubles", "troubles", TroublesOf(status))
            .FactNotPlain("not ready", "not_ready", Cell.OfOrNone(status.NotReady))
            .FactNotPlain("write pressure", "write_pressure_percent", PressureOf(status))
            .Fact("drain", "drain", DrainOf(status.Drain))
            .FactNotPlain("repair", "repair", DrainOf(status.Repair))
            .Fact("leaders evicted", "leaders_evicted", Cell.Of(status.LeadersEvicted))
            .Fact("peers moved at a time", "peer_moves_max", Cell.Of(status.PeerMovesMax))
            .Fact("labels", "labels", Cell.Labels(store.Labels))
            .Fact("leads", "leader_count", Cell.Of(status.LeaderCount))
            .Fact("peers", "peer_count", Cell.Of(status.PeerCount))
            .Fact("requests/s", "requests_per_second", Cell.Of(status.RequestsPerSecond))
            .Fact("data", "data_bytes", Cell.Bytes(status.DataBytes))
            .Fact("log", "log_bytes", Cell.Bytes(status.LogBytes))
            .Fact("free", "free_bytes", Cell.Bytes(status.FreeBytes))
            .Fact("heard", "last_heartbeat_ms_ago", Cell.Ms(status.LastHeartbeatMsAgo))
            .Fact("client", "client_address", Address(store.ClientAddress))
            .Fact("peer", "peer_address", Address(store.PeerAddress))
            .Fact("http", "http_address", Address(store.HttpAddress))
            .Fact("version", "version", Cell.OfOrNone(store.Version))
            .Fact("incarnation", "incarnation", Cell.IdOrNone(store.Incarnation));
    }

    private static ReportList StoreRows(IEnumerable<StoreStatus> stores)
    {
        var list = new ReportList(
            "stores",
            [
                new("store", "id", IsNumber: true), new("state", "state"), new("client", "client_address"),
                new("peer", "peer_address", IsDetail: true), new("http", "http_address", IsDetail: true),
                new("leads", "leader_count", IsNumber: true),
                new("peers", "peer_count", IsNumber: true), new("data", "data_bytes", IsNumber: true),
                new("log", "log_bytes", IsNumber: true, IsDetail: true), new("free", "free_bytes", IsNumber: true),
                new("heard", "last_heartbeat_ms_ago", IsNumber: true, IsDetail: true), new("drain", "drain"),
                new("leaders evicted", "leaders_evicted", IsPlain: false),
                new("requests/s", "requests_per_second", IsNumber: true), new("troubles", "troubles"),
                new("repair", "repair", IsPlain: false),
                new("not ready", "not_ready", IsDetail: true, IsPlain: false),
                new("write pressure", "write_pressure_percent", IsDetail: true, IsPlain: false),
            ]);
        foreach (StoreStatus status in stores)
        {
            StoreInfo store = status.Store;
            list.Rows.Add(
                [
                    Cell.Id(store.Id), Cell.Of(StateName(status.State)), Address(store.ClientAddress),
                    Address(store.PeerAddress), Address(store.HttpAddress), Cell.Of(status.LeaderCount),
                    Cell.Of(status.PeerCount), Cell.Bytes(status.DataBytes), Cell.Bytes(status.LogBytes),
                    Cell.Bytes(status.FreeBytes), Cell.Ms(status.LastHeartbeatMsAgo), DrainOf(status.Drain),
                    status.LeadersEvicted ? Cell.Of(true) : Cell.Of(false) with { Table = Cell.None.Table },
                    Cell.Of(status.RequestsPerSecond), TroublesOf(status), DrainOf(status.Repair),
                    Cell.OfOrNone(status.NotReady), PressureOf(status),
                ]);
        }

        return list;
    }

    private static Cell TroublesOf(StoreStatus status)
    {
        IEnumerable<string> shown = status.Troubles;
        shown = status.NotReady.Length == 0 ? shown : shown.Append("not ready");
        shown = status.WritePressure is null ? shown : shown.Append("slows writes");
        return Cell.List([.. shown]);
    }

    private static Cell PressureOf(StoreStatus status)
    {
        uint percent = ((status.WritePressure?.PerMille ?? 0) + 9) / 10;
        return Cell.Of(percent) with { Table = Cell.Of($"{percent} %").Table };
    }

    private static Cell DrainOf(StoreDrain? drain) => drain is null ? Cell.None : Cell.Of(TextOf(drain)) with
    {
        WriteJson = json =>
        {
            json.WriteStartObject();
            json.WriteNumber("peers_left", drain.PeersLeft);
            json.WriteNumber("bytes_left", drain.BytesLeft);
            json.WritePropertyName("ms_left");
            (drain is { PeersLeft: > 0, MsLeft: 0 } ? Cell.None : Cell.Ms(drain.MsLeft)).WriteJson(json);
            json.WritePropertyName("blocked");
            Cell.OfOrNone(drain.Blocked).WriteJson(json);
            json.WriteEndObject();
        },
    };

    private static string TextOf(StoreDrain drain) => drain switch
    {
        { Blocked.Length: > 0 } => $"{LeftOf(drain)}, blocked: {drain.Blocked}",
        { PeersLeft: 0 } => "done: it can be taken away",
        { MsLeft: 0 } => LeftOf(drain),
        _ => $"{LeftOf(drain)}, about {TimeLeft((drain.MsLeft / 1_000) + 1)}",
    };

    private static string TimeLeft(ulong seconds) =>
        seconds < 60 ? $"{seconds} s" : DurationText.Format(TimeSpan.FromSeconds(seconds));

    private static string LeftOf(StoreDrain drain) =>
        $"{drain.PeersLeft} peers with {QuantityText.Bytes(drain.BytesLeft)} left";

    private static string StateName(StoreState state) => state switch
    {
        StoreState.Up => "up",
        StoreState.Silent => "silent",
        _ => "unknown",
    };
}
