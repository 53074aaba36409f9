using Kv.Client.Health;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Ctl.Output;

/// <summary>Reports from what the stores say themselves, in the shapes that placement's answers have.</summary>
internal static class HealthReports
{
    public static Report Check(ClusterHealth health)
    {
        var list = new ReportList(
            "findings",
            [
                new("severity", "severity"), new("kind", "kind", IsDetail: true), new("finding", "text"),
                new("stores", "store_ids", IsDetail: true), new("next", "next"),
            ])
        {
            IsHiddenWhenEmpty = true,
        };
        foreach (Finding finding in health.Findings)
        {
            list.Rows.Add(
            [
                Cell.Of(finding.Severity.ToString().ToLowerInvariant()), Cell.Of(finding.Kind), Cell.Of(finding.Text),
                Cell.Ids(finding.Stores), Cell.OfOrNone(finding.Next),
            ]);
        }

        return new Report()
            .Fact("state", "state", Cell.Of(health.State))
            .Fact("verdict", "verdict", Cell.Of(health.Verdict))
            .List(list);
    }

    public static ClusterStatusResponse Status(ClusterSurvey survey) => new()
    {
        ClusterId = survey.ClusterId,
        RegionCount = (uint)survey.Regions.Count,
        RegionsWithoutLeader = (uint)survey.Regions.Count(region => region.LeaderStore(survey) == 0),
        Stores = { Stores(survey).Stores },
        AnsweredBy = "each store, without placement",
    };

    public static StoreListResponse Stores(ClusterSurvey survey) =>
        new() { Stores = { survey.Stores.Select(store => Of(store, survey)) } };

    public static IEnumerable<RegionStatus> Regions(ClusterSurvey survey) =>
        survey.Regions.Select(region => new RegionStatus
        {
            Region = region.Descriptor.ToUserMessage(),
            System = region.Descriptor.IsSystem,
            LeaderStoreId = region.LeaderStore(survey),
            IsLost = region.IsLost,
            Bytes = region.Reports.Select(static report => report.Bytes).DefaultIfEmpty().Max(),
            Keys = region.Reports.Select(static report => report.Keys).DefaultIfEmpty().Max(),
        });

    public static ExplainResponse Explanation(ClusterSurvey survey) => new()
    {
        Subject = "the whole cluster, as the stores report it without placement",
        Explanations =
        {
            new ClusterHealth(survey).Findings.Select(static finding => new Explanation
            {
                Reason = finding.Kind,
                Text = finding.Text,
                Next = finding.Next,
                Blocks = finding.Severity == Severity.Critical,
            }),
        },
    };

    private static StoreStatus Of(StoreInfo store, ClusterSurvey survey)
    {
        bool IsHere(PeerDescriptor peer) => peer.Store.Value == store.Id;

        UnsafeSurveyResponse? answer = survey.AnswerOf(store.Id);
        return new StoreStatus
        {
            Store = store,
            State = survey.Runs(store.Id) ? StoreState.Up : StoreState.Silent,
            PeerCount = (uint)survey.Regions.Count(region => region.Descriptor.Peers.Any(IsHere)),
            LeaderCount = (uint)(answer?.Peers.Count(static peer => peer.Led) ?? 0),
            DataBytes = answer?.Peers.Aggregate(0UL, static (sum, peer) => sum + peer.Bytes) ?? 0,
            LastHeartbeatMsAgo =
                answer is null ? survey.Answers.Max(one => one.SilentMs.GetValueOrDefault(store.Id)) : 0,
            Troubles = { "without placement" },
            NotReady = answer?.NotReady ?? "",
        };
    }
}
