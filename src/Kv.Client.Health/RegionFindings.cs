using Kv.Protocol;

namespace Kv.Client.Health;

/// <summary>Names the faults of regions, and what one more failure would cost.</summary>
internal sealed class RegionFindings
{
    private const int RegionsNamedMax = 3;

    private readonly ClusterSurvey _survey;
    private readonly RegionJudge _strict;
    private readonly RegionJudge _trusting;
    private readonly (SurveyedRegion Region, RegionFault Faults)[] _regions;

    public RegionFindings(ClusterSurvey survey)
    {
        _survey = survey;
        _strict = new RegionJudge(survey, trustsStores: false);
        _trusting = new RegionJudge(survey, trustsStores: true);
        _regions = [.. survey.Regions.Select(region => (region, FaultsOf(region)))];
    }

    public static string Named(SurveyedRegion[] regions)
    {
        string ids = string.Join(", ", regions.Take(RegionsNamedMax).Select(static region => region.Descriptor.Id));
        return regions.Length == 1
            ? $"region {ids}"
            : $"{regions.Length} regions ({ids}{(regions.Length > RegionsNamedMax ? ", …" : "")})";
    }

    public static string Have(SurveyedRegion[] regions) =>
        $"{Named(regions)} {(regions.Length == 1 ? "has" : "have")}";

    public IEnumerable<Finding> All() => OfKeySpace().Concat(OfQuorums()).Concat(OfPeers()).Concat(Risks());

    private RegionFault FaultsOf(SurveyedRegion region)
    {
        RegionFault faults = _strict.FaultsOf(region);
        if (faults != RegionFault.None && _survey.Earlier is { } earlier)
        {
            faults = (faults & earlier.FaultsOf(region)) | _trusting.FaultsOf(region);
        }

        return faults.HasFlag(RegionFault.NoQuorum) ? RegionFault.NoQuorum : faults;
    }

    private SurveyedRegion[] With(RegionFault fault) =>
        [.. _regions.Where(one => one.Faults.HasFlag(fault)).Select(static one => one.Region)];

    private IEnumerable<Finding> OfKeySpace()
    {
        const string Advice = "bring the stores back; if they are permanently lost, "
            + "'kvctl unsafe recover --failed-stores IDS --dry-run' lists the ranges, and --recreate re-creates them";
        if (LacksRegions(KeySpace.UserStart, KeySpace.UserEnd))
        {
            yield return new Finding(
                Severity.Critical, "no-replica", "some keys have no replica on a running store", Advice);
        }

        if (LacksRegions(KeySpace.SystemStart, KeySpace.SystemEnd))
        {
            yield return new Finding(
                Severity.Critical, "no-replica", "region 1 has no replica on a running store, so placement is down",
                Advice);
        }

        if (_survey.Regions.Where(static region => region.IsLost).ToArray() is { Length: > 0 } lost)
        {
            yield return new Finding(
                Severity.Critical, "keys-lost", $"the keys of {Named(lost)} are lost, and applications are rejected",
                "kvctl restore DIRECTORY --at latest --lost; without a backup, 'kvctl unsafe open' gives them up");
        }
    }

    /// <summary>The same keys have to lack in both surveys, since each may miss the new half of a split.</summary>
    private bool LacksRegions(byte[] start, byte[] end) => _survey.RangesWithoutRegion(start, end).Any(
        now => _survey.Earlier?.RangesWithoutRegion.Any(then =>
            then.Start.AsSpan().SequenceCompareTo(now.End) < 0 && then.End.AsSpan().SequenceCompareTo(now.Start) > 0)
            ?? true);

    private IEnumerable<Finding> OfQuorums()
    {
        if (With(RegionFault.NoQuorum) is { Length: > 0 } stopped)
        {
            yield return new Finding(
                Severity.Critical, "no-quorum", $"{Have(stopped)} no quorum",
                "bring the stores or their links back; if they are permanently lost, see 'kvctl unsafe recover'");
        }

        if (With(RegionFault.NoLeader) is { Length: > 0 } leaderless)
        {
            yield return new Finding(
                Severity.Critical, "no-leader", $"{Have(leaderless)} no leader", "an election takes a few seconds");
        }

        if (With(RegionFault.QuorumBehind) is { Length: > 0 } waiting)
        {
            yield return new Finding(
                Severity.Critical,
                "quorum-behind",
                $"{Named(waiting)} cannot commit writes until a lagging replica catches up",
                "bring the other stores or their links back, or follow the progress with "
                    + $"'kvctl region show {waiting[0].Descriptor.Id}'");
        }

        if (With(RegionFault.QuorumFull) is { Length: > 0 } full)
        {
            yield return new Finding(
                Severity.Critical,
                "quorum-full",
                $"{Have(full)} no quorum with free disk space for writes",
                $"delete keys, free space, or add a store; 'kvctl explain region {full[0].Descriptor.Id}' says whether "
                    + "placement can move a replica");
        }
    }

    private IEnumerable<Finding> OfPeers() => With(RegionFault.PeersMissing).GroupBy(_strict.PeersOf).Select(
        static group => new Finding(
            Severity.Warning,
            "replicas-missing",
            $"{Have([.. group])} {group.Key.Up} of {group.Key.All} replicas",
            $"kvctl explain region {group.First().Descriptor.Id}"));

    /// <summary>Not faults themselves: a cluster of one store has such a risk at all times.</summary>
    private IEnumerable<Finding> Risks() => _regions
        .Where(static one => one.Faults != RegionFault.NoQuorum && !one.Region.IsAllCorrupt)
        .SelectMany(one => NeededStores(one.Region, one.Faults == RegionFault.None ? _trusting : _strict)
            .Select(store => (Store: store, one.Region)))
        .GroupBy(static risk => risk.Store, static risk => risk.Region)
        .OrderBy(static group => group.Key)
        .Select(static group => new Finding(
            Severity.Info, "at-risk", $"losing store {group.Key} now would stop {Named([.. group])}", "", group.Key));

    private IEnumerable<ulong> NeededStores(SurveyedRegion region, RegionJudge judge) => region.Voters
        .Where(lost => judge.Counts(region, lost)
            && !_survey.HasQuorum(region, peer => peer.Id != lost.Id && judge.Counts(region, peer)))
        .Select(static lost => lost.Store.Value);
}
