namespace Kv.Client;

/// <summary>
/// TLS options of a client. The client reloads the PEM files while it runs, so renewed certificates need no restart.
/// </summary>
public sealed record KvTlsOptions
{
    /// <summary>Gets the CA file that verifies the stores' certificates; null = the system's trusted CAs.</summary>
    public string? CaFile { get; set; }

    /// <summary>Gets the client certificate file, for stores that require one; null = none.</summary>
    public string? CertificateFile { get; set; }

    /// <summary>Gets the client's private key file; null if the key is in <see cref="CertificateFile"/>.</summary>
    public string? KeyFile { get; set; }

    /// <summary>
    /// Gets the host name that every store's certificate must have; null = the name or address of each store.
    /// </summary>
    public string? StoreName { get; set; }
}
