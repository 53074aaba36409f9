using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Client.Core;

/// <summary>What the stores of one cluster have said about it.</summary>
internal sealed class SiteReport(ulong clusterId)
{
    private readonly HashSet<ulong> _partners = [];
    private readonly HashSet<string> _stores = new(StringComparer.Ordinal);

    public ulong ClusterId => clusterId;

    /// <summary>The newest; null = no store has told one, which counts as writable.</summary>
    public WriteMode? Mode { get; private set; }

    /// <summary>The addresses that its stores have advertised.</summary>
    public IReadOnlySet<string> Stores => _stores;

    public bool IsPrimary => WriteModes.IsPrimary(Mode);

    public ulong Term => WriteModes.TermOf(Mode);

    /// <summary>No other cluster can have taken its place.</summary>
    public bool IsAlone => IsPrimary && _partners.Count == 0;

    public void Add(RoutesResponse routes)
    {
        if (routes.Site is { } site)
        {
            Mode = WriteModes.Newer(Mode, site.Mode) ?? new WriteMode();
            _partners.UnionWith(site.PartnerIds);
        }

        _stores.UnionWith(routes.Stores.Select(static store => store.ClientAddress));
    }

    /// <summary>Whether one names the other, or both name a third, as two standbys of one primary do.</summary>
    public bool IsPairedWith(SiteReport other) => NamedIds().Intersect(other.NamedIds()).Any();

    private IEnumerable<ulong> NamedIds() =>
        _partners.Append(clusterId).Append(IsPrimary ? 0 : Mode!.PrimaryClusterId).Where(static id => id != 0);
}
