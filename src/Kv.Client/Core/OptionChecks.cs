namespace Kv.Client.Core;

/// <summary>What a client's options must be.</summary>
internal static class OptionChecks
{
    /// <summary>A copy with its defaults filled in.</summary>
    public static KvClientOptions Check(KvClientOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(options.Seeds, nameof(options.Seeds));
        if (options.Seeds.Count == 0 && options.SitesHeld is null or [])
        {
            throw new ArgumentException("Seeds: name at least one store as host:port", nameof(options));
        }

        ArgumentNullException.ThrowIfNull(options.Limits, nameof(options.Limits));
        ArgumentNullException.ThrowIfNull(options.Clock, nameof(options.Clock));
        if (options.OperationTimeout <= TimeSpan.Zero || options.AttemptTimeout <= TimeSpan.Zero
            || options.OperationTimeout.TotalDays > 1 || options.AttemptTimeout.TotalDays > 1)
        {
            throw new ArgumentException(
                "OperationTimeout and AttemptTimeout must be more than zero and at most a day", nameof(options));
        }

        if (options.OperationsMax < 1 || options.InFlightPerStoreMax < 1 || options.InFlightBytesPerStoreMax < 1)
        {
            throw new ArgumentException(
                "OperationsMax, InFlightPerStoreMax and InFlightBytesPerStoreMax must be at least 1", nameof(options));
        }

        options = options with { SitesHeld = options.SitesHeld is [_, ..] sites ? sites.ConvertAll(CopyOf) : null };
        return options.Seeds.Count == 0 ? options : WithAddresses(options);
    }

    /// <summary>The options of each site, of which there is at least one. It opens their token and TLS files.</summary>
    public static KvClientOptions[] OpenSites(KvClientOptions options)
    {
        KvClientOptions own = options with { SitesHeld = null };
        IEnumerable<KvClientOptions> sites =
            (options.SitesHeld ?? []).Select(site => WithAddresses(OfSite(own, site)));
        sites = own.Seeds.Count > 0 ? sites.Prepend(own) : sites;
        return [.. sites.Select(static site => site with { Credentials = Hosting.ClientCredentials.Open(site) })];
    }

    private static KvSiteOptions CopyOf(KvSiteOptions site)
    {
        ArgumentNullException.ThrowIfNull(site, nameof(KvClientOptions.Sites));
        return site with { Seeds = [.. site.Seeds ?? []], Tls = site.Tls is null ? null : site.Tls with { } };
    }

    private static KvClientOptions OfSite(KvClientOptions own, KvSiteOptions site)
    {
        KvClientOptions options = own with { Seeds = site.Seeds, Tls = site.Tls ?? own.Tls };
        return (site.Token ?? site.TokenFile) is null
            ? options
            : options with { Token = site.Token, TokenFile = site.TokenFile };
    }

    private static KvClientOptions WithAddresses(KvClientOptions options)
    {
        string[] seeds = SeedAddresses.Parse(options.Seeds, options.Tls is not null, out bool wantsTls);
        KvTlsOptions? tls = options.Tls is { } own ? own with { } : wantsTls ? new KvTlsOptions() : null;
        return options with { Seeds = seeds, Tls = tls };
    }
}
