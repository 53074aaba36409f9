// The shapes that the dashboard's scripts read; Dashboard/types.d.ts declares the same.
using System.Text.Json.Serialization;
using Google.Protobuf;
using Kv.Base;
using Kv.Client.Health;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Server.Metrics;

namespace Kv.Server.Dashboard;

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, UseStringEnumConverter = true)]
[JsonSerializable(typeof(ClusterPage))]
[JsonSerializable(typeof(SizesPage))]
[JsonSerializable(typeof(RegionDetail))]
[JsonSerializable(typeof(StoreSamples[]))]
internal sealed partial class DashboardJson : JsonSerializerContext;

internal sealed record ClusterPage(
    long UnixMs,
    string Id,
    string State,
    IReadOnlyList<Finding> Findings,
    IReadOnlyList<StoreRow> Stores,
    IEnumerable<RegionRow> Regions,
    IReadOnlyList<OperatorStatus>? Operators)
{
    private const int CallersMax = 20;

    public IEnumerable<CallerRate> Callers =>
        CallerRanking.Of(Stores.SelectMany(static store => store.Diagnostics?.Callers?.Busiest ?? [])).Take(CallersMax);

    /// <summary>The store that serves the page.</summary>
    public ulong ServedBy { get; init; }

    /// <summary>Of the buckets of samples, in seconds.</summary>
    public IReadOnlyList<double> Bounds { get; } = MetricsCollector.Bounds;

    /// <summary>Of the newest verified backup; 0 = there is none, null = placement has not responded.</summary>
    public ulong? LastBackupUnixMs { get; init; }

    /// <summary>The moment that a promotion would give; 0 = there is none yet, null = this is no standby.</summary>
    public ulong? StandbyUnixMs { get; init; }

    public static ClusterPage Of(
        long unixMs, ClusterSurvey survey, StoreRow[] stores, HotRegionsResponse? hot, OperatorListResponse? operators,
        params Finding[] repairs)
    {
        var health = new ClusterHealth(survey, repairs);
        ILookup<ulong, RegionStatus> loads = (hot?.Regions ?? []).ToLookup(static region => region.Region.Id);
        Finding silence = new(Severity.Critical, "no-store", string.Join("; ", survey.Failures.Values), "");
        return stores.Length == 0 ? new ClusterPage(unixMs, "", "unavailable", [silence], [], [], null) : new(
            unixMs,
            new ClusterId(survey.ClusterId).ToString(),
            health.State,
            health.Findings,
            stores,
            survey.Regions.Where(static region => !region.Descriptor.IsSystem)
                .Select(region => RegionRow.Of(region, survey, loads[region.Descriptor.Id.Value].FirstOrDefault())),
            operators?.Operators);
    }
}

internal sealed record StoreRow(
    StoreInfo Info,
    string State,
    bool Responds,
    IReadOnlyList<string> Troubles,
    int Peers,
    int Leaders,
    long DataBytes,
    ulong FreeBytes,
    IReadOnlyList<ulong> Misses,
    IReadOnlyList<ulong> Unstable,
    IReadOnlyDictionary<ulong, ulong> RoundTripUs,
    DiagnoseResponse? Diagnostics)
{
    public static StoreRow Of(StoreStatus status, ClusterSurvey survey, DiagnoseResponse? diagnostics)
    {
        UnsafeSurveyResponse? answer = survey.AnswerOf(status.Store.Id);
        UnsafeSurveyResponse said = answer ?? new UnsafeSurveyResponse();
        return new StoreRow(
            status.Store,
            StateOf(status.Store, survey),
            answer is not null,
            [.. TroublesOf(status)],
            said.Peers.Count,
            said.Peers.Count(static peer => peer.Led),
            said.Peers.Sum(static peer => (long)peer.Bytes),
            status.FreeBytes,
            said.SilentStores,
            said.UnstableStores,
            said.RoundTripUs,
            diagnostics);
    }

    private static IEnumerable<string> TroublesOf(StoreStatus status)
    {
        IEnumerable<string> troubles = status.Troubles;
        troubles = status.Drain is null ? troubles : troubles.Append("draining");
        return status.WritePressure is null ? troubles : troubles.Append("slows writes");
    }

    private static string StateOf(StoreInfo store, ClusterSurvey survey)
    {
        if (survey.AnswerOf(store.Id) is { } answer)
        {
            return answer.NotReady.Length > 0 ? "not ready" : "up";
        }

        return survey.Answers.Any(other => other.Store.HasAddressOf(store)) ? "replaced" : "unreachable";
    }
}

internal sealed record SizesPage(IReadOnlyList<SizeRow> Levels, ulong Bytes, string Problem)
{
    /// <summary>How long ago the measurement began.</summary>
    public long AgeMs { get; init; }
}

internal sealed record SizeRow(string Prefix, ulong Bytes, ulong DiskBytes);

internal sealed record StoreSamples(ulong Store, IEnumerable<StoreSample> Samples);

internal sealed record RegionRow(ulong Id, string Start, string End, ulong Leader, ulong Bytes, ulong Load)
{
    private const int KeyBytesShownMax = 100;

    public static RegionRow Of(SurveyedRegion region, ClusterSurvey survey, RegionStatus? load)
    {
        Region range = region.Descriptor.ToUserMessage();
        return new RegionRow(
            range.Id,
            Hex(range.StartKey),
            Hex(range.EndKey),
            region.LeaderStore(survey),
            region.Reports.Select(static report => report.Bytes).DefaultIfEmpty().Max(),
            load?.RequestsPerSecond ?? 0);
    }

    /// <summary>A long key is cut before a character of UTF-8, so that text stays text.</summary>
    public static string Hex(ByteString key)
    {
        if (key.Length <= KeyBytesShownMax)
        {
            return Convert.ToHexStringLower(key.Span);
        }

        int back = key.Span.Slice(KeyBytesShownMax - 3, 4).LastIndexOfAnyExceptInRange((byte)0x80, (byte)0xBF);
        return Convert.ToHexStringLower(key.Span[..(back < 0 ? KeyBytesShownMax : KeyBytesShownMax - 3 + back)]) + "…";
    }
}

internal sealed record RegionDetail(
    RegionRow Region, IReadOnlyList<PeerRow> Peers, IReadOnlyList<Explanation>? Explanations);

internal sealed record PeerRow(ulong Store, string Role, string State, ulong? LastIndex, ulong? Applied)
{
    public static PeerRow Of(PeerDescriptor peer, UnsafePeer? report) => new(
        peer.Store.Value,
        report is { Led: true } ? "leader" : peer.Role == PeerRole.Learner ? "learner" : "follower",
        report switch
        {
            null => "unreachable",
            { Corrupt: true } => "corrupt",
            { Behind: true } => "behind",
            _ => "up",
        },
        report?.LastIndex,
        report?.Applied);
}
