namespace Kv.Client;

/// <summary>
/// One site of a primary and its standbys, for <see cref="KvClientOptions.Sites"/>. Without TLS options or a token of
/// its own, it uses those of the client.
/// </summary>
public sealed record KvSiteOptions
{
    /// <summary>Gets or sets stores of this site, in the forms of <see cref="KvClientOptions.Seeds"/>.</summary>
    public IReadOnlyList<string> Seeds { get; set; } = [];

    /// <summary>Gets or sets the TLS options for this site's stores.</summary>
    public KvTlsOptions? Tls { get; set; }

    /// <summary>Gets or sets the user's access token at this site.</summary>
    public string? Token { get; set; }

    /// <summary>Gets or sets a file that holds that token.</summary>
    public string? TokenFile { get; set; }

    /// <summary>Lists the seeds, and no credentials.</summary>
    /// <returns>The text.</returns>
    public override string ToString() => $"{nameof(KvSiteOptions)} {{ Seeds = {string.Join(',', Seeds)} }}";
}
