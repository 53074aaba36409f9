// Owns the choice of a site from what the seeds have said (Site law). Pure, and not thread-safe.
// Invariant: the term of the chosen primary never falls.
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

    /// <summary>The application has said that all seeds are of one site, so a silent one is not another's.</summary>
    public bool HasOneSite { get; init; }

    /// <summary>Whether a seed has led to another site of the chosen cluster's pair.</summary>
    public bool KnowsPartner => _current is { } own && FamilyOf(own).Count > 1;

    public bool IsEmpty => _reports.Count == 0;

    /// <summary>Whether the chosen cluster says that it is no primary.</summary>
    public bool HasLostPrimary => _current is { IsPrimary: false };

    /// <summary>Whether a seed may lead to a site that can take over, even while the present one still works.</summary>
    public bool MayHaveRival =>
        hasSeveralSites || (_current is { } own && !HasAllSeeds(own) && (!own.IsAlone || KnowsPartner));

    /// <summary>Whether asking the seeds can reveal another cluster.</summary>
    public bool MayHaveOtherSeeds => hasSeveralSites || _current is null || !seeds.All(_current.Stores.Contains)
        || _reports.Count > 1;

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
    public SiteChoice? Choose()
    {
        SiteReport? only = hasSeveralSites ? null : _reports.Find(HasAllSeeds);
        bool isOnly = only is not null && only == (_current ?? only);
        SiteReport? chosen = isOnly ? only : _current is null ? FindFirstPrimary() : FindPrimaryAfter(_current);
        if (chosen is null)
        {
            return null;
        }

        _current = chosen;
        _term = chosen.IsPrimary ? Math.Max(_term, chosen.Term) : _term;
        return new SiteChoice(chosen.ClusterId, isOnly);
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

        return $"no site is known to be the primary: {string.Join("; ", clusters)}. To use one site in any case, give "
            + "only those of its seeds that respond, or in .NET give it as the only one of Sites";
    }

    private IEnumerable<SiteReport> ReportsOf(string seed) =>
        _byMachine.Where(one => one.Key.Address == seed).Select(static one => one.Value);

    /// <summary>A silent seed may be the primary's, unless the cluster advertises that address.</summary>
    private bool HasAllSeeds(SiteReport cluster) => seeds.All(seed =>
        ReportsOf(seed).All(report => report == cluster)
        && (HasOneSite || cluster.Stores.Contains(seed) || (IsSurveyed && ReportsOf(seed).Any())));

    private SiteReport? FindFirstPrimary()
    {
        if (!IsSurveyed)
        {
            return !hasSeveralSites && _reports is [{ IsAlone: true } alone] ? alone : null;
        }

        // A store without a mode may be a standby's.
        SiteReport? first = seeds.SelectMany(ReportsOf).Concat(_reports)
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

    /// <summary>A promotion by kvctl 0.6.0 raises no term, so there the former primary has to name its successor.
    /// </summary>
    private SiteReport? FindPrimaryAfter(SiteReport current) => FamilyOf(current)
        .Where(report => report.IsPrimary && (report == current || report.Term > _term
            || (report.Term == _term && report.Mode is not null && current.YieldsTo(report))))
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
