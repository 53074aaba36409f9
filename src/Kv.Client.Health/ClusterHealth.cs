using Kv.Client.Admin;
using Kv.Client.Core;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Client.Health;

/// <summary>Judges a survey: what is wrong, and what one more failure would cost.</summary>
internal sealed class ClusterHealth
{
    private const int RegionsNamedMax = 3;

    private readonly ClusterSurvey _survey;
    private readonly HashSet<ulong> _usable;

    /// <param name="survey">What the stores have said.</param>
    /// <param name="others">What the caller has found besides.</param>
    public ClusterHealth(ClusterSurvey survey, params Finding[] others)
    {
        _survey = survey;
        var stores = new StoreFindings(survey);
        _usable = [.. stores.Running.Where(id => !stores.IsIsolated(id))];
        IEnumerable<Finding> all = [.. stores.All(), .. OfCorruption(), .. OfKeySpace(), .. OfRegions(), .. others];
        Findings = [.. all.OrderBy(static finding => finding.Severity)];
    }

    /// <summary>The worst first.</summary>
    public IReadOnlyList<Finding> Findings { get; }

    public bool IsHealthy => Findings.All(static finding => finding.Severity == Severity.Info);

    /// <summary>The stores answer at different moments: a split or a leader transfer may lie in between.</summary>
    public bool MayBeTransient =>
        !IsHealthy && Findings.All(static one => one.Stores.Length == 0 || one.Kind == "at-risk");

    /// <summary>healthy, degraded or unavailable.</summary>
    public string State =>
        IsHealthy ? "healthy" : Findings[0].Severity == Severity.Critical ? "unavailable" : "degraded";

    /// <summary>The state with its causes, in one line.</summary>
    public string Verdict => Findings.Count == 0
        ? $"{State}: every region survives the loss of any one store"
        : $"{State}: {string.Join("; ", Findings.Select(static finding => finding.Text))}";

    /// <summary>
    /// Why stopping the store now would cost a quorum; null = it would not. A store that is not ready, or that could
    /// not be asked, does not count towards one.
    /// </summary>
    public string? WhyNotStop(ulong store)
    {
        bool Stays(PeerDescriptor peer) =>
            peer.Store.Value != store && _survey.AnswerOf(peer.Store.Value) is { NotReady.Length: 0 };

        SurveyedRegion[] lost =
        [
            .. _survey.Regions.Where(region => region.Voters.Any(peer => peer.Store.Value == store)
                && !_survey.HasQuorum(region, peer => Stays(peer) && Counts(region, peer))),
        ];
        IEnumerable<string> causes = Findings
            .Where(finding => finding.Severity == Severity.Warning && finding.Stores.Any(other => other != store))
            .Select(static finding => finding.Text);
        return lost.Length == 0 || !_survey.Runs(store)
            ? null
            : string.Join("; ", causes.Prepend($"without store {store}, {Named(lost)} would have no quorum"));
    }

    private static string Named(SurveyedRegion[] regions)
    {
        string ids = string.Join(", ", regions.Take(RegionsNamedMax).Select(static region => region.Descriptor.Id));
        return regions.Length == 1
            ? $"region {ids}"
            : $"{regions.Length} regions ({ids}{(regions.Length > RegionsNamedMax ? ", …" : "")})";
    }

    private static string Have(SurveyedRegion[] regions) =>
        $"{Named(regions)} {(regions.Length == 1 ? "has" : "have")}";

    /// <summary>A replica on a store that only other stores can vouch for is taken to be up to date.</summary>
    private bool Counts(SurveyedRegion region, PeerDescriptor peer) => _usable.Contains(peer.Store.Value)
        && (_survey.AnswerOf(peer.Store.Value) is null || region.ReportOf(peer) is { Behind: false, Corrupt: false });

    private bool Runs(SurveyedRegion region, PeerDescriptor peer) => _survey.Runs(peer.Store.Value)
        && (_survey.AnswerOf(peer.Store.Value) is null || region.ReportOf(peer) is not null);

    private bool WaitsForCatchUp(SurveyedRegion region)
    {
        // Some quorum holds every applied entry. If none seems to, the followers have responded before the leader.
        bool isConsistent = region.Descriptor.HasQuorum(peer => !region.LacksEntries(peer));
        return isConsistent && !_survey.HasQuorum(region, peer => Runs(region, peer) && !region.LacksEntries(peer));
    }

    /// <summary>The system region takes writes on a full disk too.</summary>
    private bool LacksSpace(SurveyedRegion region) => !region.Descriptor.IsSystem
        && !_survey.HasQuorum(region, peer => Runs(region, peer) && !_survey.HealthOf(peer.Store.Value).IsFull);

    private IEnumerable<Finding> OfCorruption()
    {
        if (_survey.Regions.Where(static region => region.IsAllCorrupt).ToArray() is { Length: > 0 } stopped)
        {
            yield return new Finding(
                Severity.Critical,
                "data-corrupt",
                $"{Have(stopped)} corrupt data on every replica",
                "kvctl unsafe recover --dry-run");
        }

        foreach (UnsafeSurveyResponse store in _survey.Answers.OrderBy(static answer => answer.Store.Id))
        {
            ulong id = store.Store.Id;
            foreach (UnsafePeer peer in store.Peers.Where(static peer => peer.CorruptKeys is not null))
            {
                yield return new Finding(
                    Severity.Critical,
                    "data-corrupt",
                    $"the only replica of region {peer.Region.Id}, on store {id}, is corrupt {Where(peer.CorruptKeys)}",
                    "restore a backup into a store with an empty data directory; the other keys can be exported first",
                    id);
            }

            SurveyedRegion[] healing =
                [.. _survey.Regions.Where(region => region.IsCorruptOn(id) && !region.IsAllCorrupt)];
            if (healing.Length > 0)
            {
                yield return new Finding(
                    Severity.Warning,
                    "replica-corrupt",
                    $"{Have(healing)} corrupt data on store {id}",
                    "the store restores the data from an intact replica; check its disk",
                    id);
            }
        }
    }

    private static string Where(CorruptKeys keys)
    {
        ReadOnlySpan<byte> start = KeySpace.StartToUser(keys.StartKey.Span);
        ReadOnlySpan<byte> end = KeySpace.EndToUser(keys.EndKey.Span);
        if (end is [.., 0] && end[..^1].SequenceEqual(start))
        {
            return $"at the key {KeyText.Of(start)}";
        }

        // The end of a file's range is its last key and a zero byte.
        end = end is [_, .., 0] ? end[..^1] : end;
        return $"between {(start.IsEmpty ? "its start" : KeyText.Of(start))} "
            + $"and {(end.IsEmpty ? "its end" : KeyText.Of(end))}";
    }

    /// <summary>Whether keys of a range are in no region. A running store that was not asked may hold them.</summary>
    private bool HasKeysWithoutRegion(byte[] start, byte[] end)
    {
        bool isComplete = _survey.Stores.All(
            store => _survey.AnswerOf(store.Id) is not null || !_survey.Runs(store.Id));
        if (!isComplete || _survey.Regions.Count == 0)
        {
            return false;
        }

        IEnumerable<(byte[] Start, byte[] End)> ranges =
            _survey.Regions.Select(static region => (region.Descriptor.Start, region.Descriptor.End));
        return UnsafeRecoveryPlan.Free(start, end, ranges).Any();
    }

    private IEnumerable<Finding> OfKeySpace()
    {
        const string Advice = "bring the stores back; if they are permanently lost, "
            + "'kvctl unsafe recover --failed-stores IDS --dry-run' shows what is left";
        if (HasKeysWithoutRegion(KeySpace.UserStart, KeySpace.UserEnd))
        {
            yield return new Finding(
                Severity.Critical, "no-replica", "some keys have no replica on a running store", Advice);
        }

        if (HasKeysWithoutRegion(KeySpace.SystemStart, KeySpace.SystemEnd))
        {
            yield return new Finding(
                Severity.Critical, "no-replica", "region 1 has no replica on a running store, so placement is down",
                Advice);
        }
    }

    private IEnumerable<Finding> OfRegions()
    {
        ILookup<bool, SurveyedRegion> byQuorum = _survey.Regions.ToLookup(
            region => _survey.HasQuorum(region, peer => Runs(region, peer)));
        if (byQuorum[false].ToArray() is { Length: > 0 } lost)
        {
            yield return new Finding(
                Severity.Critical, "no-quorum", $"{Have(lost)} no quorum",
                "bring the stores or their links back; if they are permanently lost, see 'kvctl unsafe recover'");
        }

        SurveyedRegion[] alive = [.. byQuorum[true].Where(static region => !region.IsAllCorrupt)];
        if (alive.Where(region => region.LeaderStore(_survey) == 0).ToArray() is { Length: > 0 } leaderless)
        {
            yield return new Finding(
                Severity.Critical, "no-leader", $"{Have(leaderless)} no leader", "an election takes a few seconds");
        }

        if (alive.Where(WaitsForCatchUp).ToArray() is { Length: > 0 } waiting)
        {
            yield return new Finding(
                Severity.Critical,
                "quorum-behind",
                $"{Named(waiting)} cannot commit writes until a lagging replica catches up",
                "bring the other stores or their links back, or follow the progress with "
                    + $"'kvctl region show {waiting[0].Descriptor.Id}'");
        }

        if (alive.Where(LacksSpace).ToArray() is { Length: > 0 } full)
        {
            yield return new Finding(
                Severity.Critical,
                "quorum-full",
                $"{Have(full)} no quorum with free disk space for writes",
                $"delete keys, free space, or add a store; 'kvctl explain region {full[0].Descriptor.Id}' says whether "
                    + "placement can move a replica");
        }

        int votersMin = _survey.Answers.Select(static answer => (int)answer.VotersMin).DefaultIfEmpty().Max();
        foreach (IGrouping<(int Up, int All), SurveyedRegion> group in alive
            .GroupBy(region => (
                Up: region.Voters.Count(peer => Counts(region, peer)), All: Math.Max(region.Voters.Count(), votersMin)))
            .Where(static group => group.Key.Up < group.Key.All))
        {
            yield return new Finding(
                Severity.Warning,
                "replicas-missing",
                $"{Have([.. group])} {group.Key.Up} of {group.Key.All} replicas",
                $"kvctl explain region {group.First().Descriptor.Id}");
        }

        if (SiteFindings.OfWriteModes(_survey) is { } readOnly)
        {
            yield return readOnly;
        }

        if (SiteFindings.OfDetachedCopy(_survey) is { } copy)
        {
            yield return copy;
        }

        foreach (Finding risk in Risks(alive))
        {
            yield return risk;
        }
    }

    /// <summary>Not faults themselves: a cluster of one store has such a risk at all times.</summary>
    private IEnumerable<Finding> Risks(SurveyedRegion[] regions) => regions
        .SelectMany(region => region.Voters
            .Where(lost => Counts(region, lost)
                && !_survey.HasQuorum(region, peer => peer.Id != lost.Id && Counts(region, peer)))
            .Select(lost => (Store: lost.Store.Value, Region: region)))
        .GroupBy(static risk => risk.Store, static risk => risk.Region)
        .OrderBy(static group => group.Key)
        .Select(static group => new Finding(
            Severity.Info, "at-risk", $"losing store {group.Key} now would stop {Named([.. group])}", "", group.Key));
}
