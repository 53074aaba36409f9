using System.Text;
using Kv.Protocol;
using Microsoft.Extensions.Logging;

namespace Kv.Client;

/// <summary>
/// Options of a <see cref="KvClient"/>. A client copies them when it is created, so later changes have no effect.
/// </summary>
public sealed record KvClientOptions
{
    /// <summary>
    /// Gets or sets the stores to contact first; the client learns the others from them. Each seed is host:port,
    /// http://host:port, https://host:port (TLS), or a comma-separated list of these.
    /// </summary>
    public IReadOnlyList<string> Seeds { get; set; } = [];

    /// <summary>
    /// Gets or sets the timeout of one operation, including retries; for a scan, of each page. The default, 10 s,
    /// outlasts the elections after a store fails.
    /// </summary>
    public TimeSpan OperationTimeout
    {
        get => ConfiguredTimeout ?? TimeSpan.FromSeconds(10);
        set => ConfiguredTimeout = value;
    }

    /// <summary>
    /// Gets or sets the TLS options for all stores; null = no TLS, unless a seed begins with https://.
    /// </summary>
    public KvTlsOptions? Tls { get; set; }

    /// <summary>Gets or sets the user's access token; null = none.</summary>
    public string? Token { get; set; }

    /// <summary>Gets or sets a file that holds the access token. A change takes effect within a second.</summary>
    public string? TokenFile { get; set; }

    /// <summary>
    /// Gets the sites beside that of <see cref="Seeds"/>, which may then be empty. The client uses the site that is the
    /// primary, and follows a promotion. Sites with the same credentials can also share <see cref="Seeds"/>.
    /// </summary>
    public IList<KvSiteOptions> Sites => SitesHeld ??= [];

    /// <summary>
    /// Gets or sets whether the client uses the cluster of its seeds even if that is a standby, a former primary or a
    /// detached copy, whose data may be out of date. All seeds then have to lead to one cluster, and the client follows
    /// no promotion. The default is false: only a primary serves the client's keys.
    /// </summary>
    public bool AnySite { get; set; }

    /// <summary>The <see cref="OperationTimeout"/> that the application has set; null = it has set none.</summary>
    internal TimeSpan? ConfiguredTimeout { get; private set; }

    /// <summary>For the client inside a store.</summary>
    internal Func<string>? TokenSource { get; init; }

    /// <summary>Its writes pass a read-only cluster.</summary>
    internal bool IsStandbyService { get; init; }

    /// <summary>It may write the <see cref="Protocol.ReservedKeys"/>, as a standby's services may too.</summary>
    internal bool IsRestore { get; init; }

    /// <summary>It reads and writes keys that are lost, and no others.</summary>
    internal bool IsForLostKeys { get; init; }

    /// <summary>Null while nobody has asked for <see cref="Sites"/>, so that options without any are equal.</summary>
    internal List<KvSiteOptions>? SitesHeld { get; set; }

    /// <summary>It uses the first cluster that responds, because its caller has chosen the site.</summary>
    internal bool IgnoresSites { get; init; }

    /// <summary>The only cluster that the client uses; 0 = the first that responds.</summary>
    internal ulong ClusterId { get; init; }

    /// <summary>The token and the TLS files, if they are open already.</summary>
    internal Hosting.ClientCredentials? Credentials { get; init; }

    /// <summary>False for the fake, whose clock may stand still.</summary>
    internal bool PausesBusyWatches { get; init; } = true;

    /// <summary>The start of an embedded store. Operations wait for it, and throw its failure.</summary>
    internal Task? StoreStarted { get; set; }

    /// <summary>
    /// Gets or sets how long the client waits for a response before it tries another store. The time doubles with each
    /// attempt. A retried write is still applied once.
    /// </summary>
    public TimeSpan AttemptTimeout { get; set; } = TimeSpan.FromMilliseconds(1500);

    /// <summary>
    /// Gets or sets whether <c>ConnectAsync</c> returns at once and the first operation connects. If false,
    /// <c>ConnectAsync</c> throws when no seed responds.
    /// </summary>
    public bool ConnectLazily { get; set; }

    /// <summary>
    /// Gets or sets whether every cancelled operation throws <see cref="KvOperationCanceledException"/>, as web servers
    /// expect of an aborted request. If false, a write that was cancelled after it was sent throws
    /// <see cref="KvUndeterminedException"/>.
    /// </summary>
    public bool CancelsAsCanceled { get; set; }

    /// <summary>
    /// Whether traces show keys: a key of each operation as <c>kv.key</c>, and error messages. The default is false.
    /// </summary>
    public bool TraceKeys { get; set; }

    /// <summary>
    /// Gets or sets whether the client uses only gRPC. If false, it uses the faster framed protocol on the same port,
    /// and falls back to gRPC behind proxies.
    /// </summary>
    public bool GrpcOnly { get; set; }

    /// <summary>
    /// Gets or sets the maximum number of operations in progress or waiting. Further operations throw
    /// <see cref="KvUnavailableException"/>. Renewals and releases of locks may use as many again.
    /// </summary>
    public int OperationsMax { get; set; } = 64 * 1024;

    /// <summary>
    /// Gets or sets the maximum number of requests in flight to one store. Further requests wait in the client, without
    /// delaying those to other stores.
    /// </summary>
    public int InFlightPerStoreMax { get; set; } = 1024;

    /// <summary>
    /// Gets or sets the maximum key and value bytes in flight to one store. A larger request is sent alone.
    /// </summary>
    public int InFlightBytesPerStoreMax { get; set; } = 16 * 1024 * 1024;

    /// <summary>
    /// Gets or sets the size limits that the client checks before sending. By default it learns them from the cluster.
    /// </summary>
    public Limits Limits { get; set; } = Limits.Default;

    /// <summary>Gets or sets the factory of the client's loggers; null = no log.</summary>
    public ILoggerFactory? LoggerFactory { get; set; }

    /// <summary>Gets or sets the clock. Only tests replace it.</summary>
    public TimeProvider Clock { get; set; } = TimeProvider.System;

    /// <summary>Lists the options, without the token.</summary>
    /// <returns>The text.</returns>
    public override string ToString()
    {
        var text = new StringBuilder($"{nameof(KvClientOptions)} {{ ");
        (this with { Token = Token is null ? null : "(hidden)" }).PrintMembers(text);
        return text.Append(" }").ToString();
    }
}
