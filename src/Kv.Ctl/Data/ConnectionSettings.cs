using Kv.Client;
using Kv.Client.Core;

namespace Kv.Ctl.Data;

/// <summary>How to reach the cluster, and how long one operation may take.</summary>
/// <param name="Seeds">Client addresses (host:port) of some of its stores, tried in order; never empty.</param>
/// <param name="Timeout">For each operation, retries included.</param>
/// <param name="IsTimeoutGiven">Whether the user named it; else a command that takes long may wait longer.</param>
/// <param name="Tls">Null = in the clear.</param>
internal sealed record ConnectionSettings(
    IReadOnlyList<string> Seeds, TimeSpan Timeout, bool IsTimeoutGiven = false, KvTlsOptions? Tls = null)
{
    /// <summary>Gives the current token; null = there is none.</summary>
    public Func<string>? Token { get; init; }

    /// <summary>The words of the command line that have named the cluster and the credentials.</summary>
    public IReadOnlyList<string> GivenOptions { get; init; } = [];

    /// <summary>For finding placement, if a command has raised the timeout by itself; null = it has not.</summary>
    public TimeSpan? SearchTimeout { get; init; }

    /// <summary>Its writes pass a read-only cluster.</summary>
    public bool IsStandbyService { get; init; }

    /// <inheritdoc cref="KvClientOptions.IsRestore"/>
    public bool IsRestore { get; init; }

    /// <inheritdoc cref="KvClientOptions.IsForLostKeys"/>
    public bool IsForLostKeys { get; init; }

    /// <inheritdoc cref="KvClientOptions.AnySite"/>
    public bool AnySite { get; init; }

    /// <summary>The site is chosen, so the seeds are not asked for it again.</summary>
    public bool IgnoresSites { get; init; }

    /// <summary>The settings with only the seeds of the primary, if those of several sites were given.</summary>
    public async Task<ConnectionSettings> AtOneSiteAsync(CancellationToken cancellationToken)
    {
        KvClientOptions site = await SiteSurvey.ChooseOnceAsync(
            OptionChecks.OpenSites(OptionChecks.Check(ToOptions())), SearchTimeout, cancellationToken);
        return site.ClusterId == 0
            ? this with { IgnoresSites = true }
            : this with { IgnoresSites = true, Seeds = site.Seeds, Tls = site.Tls };
    }

    public KvClientOptions ToOptions()
    {
        // A bad token file has to fail here, and not inside a connection.
        Token?.Invoke();
        return new()
        {
            Seeds = Seeds,
            OperationTimeout = Timeout,
            Tls = Tls,
            TokenSource = Token,
            IsStandbyService = IsStandbyService,
            IsRestore = IsRestore,
            IsForLostKeys = IsForLostKeys,
            AnySite = AnySite,
            IgnoresSites = IgnoresSites,
        };
    }
}
