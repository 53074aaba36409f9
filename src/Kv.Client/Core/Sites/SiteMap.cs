// Owns the choice of a site from what the seeds have said (Site law). Pure, and not thread-safe.
// The stores of a site that is no primary reject keys themselves, so no choice here can show their data.
// Invariant: the term of the chosen primary never falls.
using System.Net;
using Kv.Base;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Client.Core;

/// <param name="seeds">Of all sites, in the order that they were given.</param>
/// <param name="hasSeveralSites">The application has said so, whatever the seeds say.</param>
internal sealed class SiteMap(IReadOnlyList<string> seeds, bool hasSeveralSites)
{
    private readonly List<SiteReport> _reports = [];

    /// <summary>The last response of each machine of a seed counts, also while that machine is silent.</summary>
    private readonly Dictionary<SeedMachine, SiteReport> _byMachine = [];

    private SiteReport? _current;
    private ulong _term;

    /// <summary>Every seed has had its chance to respond.</summary>
    public bool IsSurveyed { get; set; }

    /// <inheritdoc cref="KvClientOptions.AnySite"/>
    public bool AnySite { get; init; }

    /// <summary>Whether a seed has led to another site of the chosen cluster's pair.</summary>
    public bool KnowsPartner => _current is { } own && FamilyOf(own).Count > 1;

    public bool IsEmpty => _reports.Count == 0;

    /// <summary>Whether the chosen cluster says that it is no primary.</summary>
    public bool HasLostPrimary => _current is { IsPrimary: false };

    /// <summary>Whether asking the seeds can reveal another cluster.</summary>
    public bool MayHaveOtherSeeds => _current is null || MayLeadBeyond(_current);

    /// <summary>Whether the client would follow another site, and a seed may lead to one.</summary>
    public bool MayMove => !AnySite && MayHaveOtherSeeds;

    /// <summary>Whether a seed may lead to a site that can take over, even while the present one still works.</summary>
    public bool MayHaveRival => MayMove && (hasSeveralSites || _current is { IsAlone: false } || KnowsPartner);

    public static KvInvalidRequestException ErrorOf(string conflict) => new("seeds", conflict);

    public void Add(string address, ulong clusterId, RoutesResponse routes)
    {
        SiteReport? report = _reports.Find(one => one.ClusterId == clusterId);
        if (report is null)
        {
            report = new SiteReport(clusterId);
            _reports.Add(report);
        }

        report.Add(routes);
        var machine = SeedMachine.Parse(address);
        if (seeds.Contains(machine.Address))
        {
            _byMachine[machine] = report;
        }
    }

    /// <summary>Null = no site can be used now, or the present one stays as it is.</summary>
    public ulong? Choose()
    {
        SiteReport? chosen = _current is null ? FindFirst() : AnySite ? _current : FindPrimaryAfter(_current);
        if (chosen is null)
        {
            return null;
        }

        _current = chosen;
        _term = chosen.IsPrimary ? Math.Max(_term, chosen.Term) : _term;
        return chosen.ClusterId;
    }

    /// <summary>
    /// The cluster to administer although it is no primary, since every seed is known to lead there; null = none.
    /// </summary>
    public ulong? FindOnlyCluster() =>
        !hasSeveralSites && _reports is [var only]
            && seeds.All(seed => only.Stores.Contains(seed) || ReportsOf(seed).Any())
            ? only.ClusterId
            : null;

    /// <summary>Why the seeds allow no first choice; null = they do not contradict each other.</summary>
    public string? FindConflict()
    {
        if (_current is not null || !IsSurveyed || Reached is not [var first, ..] reached)
        {
            return null;
        }

        List<SiteReport> allowed = AnySite ? [first] : FamilyOf(first);
        if (reached.Except(allowed).FirstOrDefault() is not { } other)
        {
            return null;
        }

        string both = $"{SeedOf(first)} leads to cluster {new ClusterId(first.ClusterId)}, and {SeedOf(other)} to "
            + $"cluster {new ClusterId(other.ClusterId)}";
        return AnySite
            ? $"the seeds lead to several clusters: {both}. To use any site, give the seeds of only one"
            : $"the seeds lead to unrelated clusters: {both}. Give the seeds of one cluster, or of a primary and its "
                + "standbys";
    }

    /// <summary>The options of the cluster's site, with only the seeds that are known to lead there.</summary>
    public KvClientOptions OptionsOf(ulong clusterId, IEnumerable<KvClientOptions> sites)
    {
        SiteReport cluster = _reports.Single(report => report.ClusterId == clusterId);
        KvClientOptions[] narrowed =
            [.. sites.Select(site => site with { Seeds = [.. site.Seeds.Where(LeadsThere)], ClusterId = clusterId })];
        return narrowed.FirstOrDefault(static site => site.Seeds.Count > 0)
            ?? narrowed[0] with { Seeds = [.. cluster.Stores] };

        bool LeadsThere(string seed) =>
            ReportsOf(seed).Any() ? ReportsOf(seed).Contains(cluster) : cluster.Stores.Contains(seed);
    }

    /// <summary>Why there is no choice yet.</summary>
    public string Describe()
    {
        IEnumerable<string> clusters = _reports.Select(static report =>
            $"at cluster {new ClusterId(report.ClusterId)}, "
            + (WriteModes.WhyNotPrimary(report.Mode) ?? "writes are accepted"));
        string[] silent = [.. seeds.Where(seed => !ReportsOf(seed).Any())];
        if (silent.Length > 0)
        {
            clusters = clusters.Append($"{string.Join(", ", silent)} did not respond, or denied access");
        }

        return $"no site is known to be the primary: {string.Join("; ", clusters)}";
    }

    /// <summary>The clusters that the seeds have led to last, in the order of the seeds.</summary>
    private List<SiteReport> Reached => [.. seeds.SelectMany(ReportsOf).Distinct()];

    private string SeedOf(SiteReport cluster) => seeds.First(seed => ReportsOf(seed).Contains(cluster));

    private IEnumerable<SiteReport> ReportsOf(string seed) =>
        _byMachine.Where(one => one.Key.Address == seed).Select(static one => one.Value);

    private bool MayLeadBeyond(SiteReport cluster) =>
        hasSeveralSites || _reports.Count > 1 || !seeds.All(cluster.Stores.Contains);

    private SiteReport? FindFirst()
    {
        if (_reports is [var only] && !NeedsSurvey(only))
        {
            return only;
        }

        if (!IsSurveyed || FindConflict() is not null)
        {
            return null;
        }

        return AnySite ? Reached.Concat(_reports).FirstOrDefault() : FindFirstPrimary();
    }

    /// <summary>Whether the first response leaves a seed that may lead elsewhere.</summary>
    private bool NeedsSurvey(SiteReport cluster)
    {
        // A name may stand for several machines. One IP address may be a load balancer's, which matters only to a pair.
        bool isOnlyMachine = seeds is [var seed] && IPEndPoint.TryParse(seed, out _);
        return MayLeadBeyond(cluster) && !(isOnlyMachine && (AnySite || cluster.IsAlone));
    }

    private SiteReport? FindFirstPrimary()
    {
        // A store without a mode may be a standby's.
        SiteReport? first = Reached.Concat(_reports)
            .Where(static report => report.IsPrimary).OrderBy(static report => report.Mode is null).FirstOrDefault();
        if (first is null)
        {
            return null;
        }

        SiteReport[] primaries = [.. FamilyOf(first).Where(static report => report.IsPrimary)];
        SiteReport newest = primaries.MaxBy(static report => report.Term)!;
        bool isTied = primaries.Any(other => other != newest && other.Mode is not null && other.Term == newest.Term);
        return isTied ? null : newest;
    }

    private SiteReport? FindPrimaryAfter(SiteReport current) => FamilyOf(current)
        .Where(report => report.IsPrimary && (report == current || report.Term > _term))
        .MaxBy(static report => report.Term);

    /// <summary>The cluster itself, and then all that are paired with it, also through others.</summary>
    private List<SiteReport> FamilyOf(SiteReport cluster)
    {
        List<SiteReport> family = [cluster];
        for (int i = 0; i < family.Count; i++)
        {
            family.AddRange([.. _reports.Except(family).Where(family[i].IsPairedWith)]);
        }

        return family;
    }
}
