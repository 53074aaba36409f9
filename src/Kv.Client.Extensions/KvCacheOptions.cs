namespace Kv.Client.Extensions;

/// <summary>Options of the distributed cache.</summary>
public sealed class KvCacheOptions
{
    /// <summary>Gets or sets the key prefix of all entries. Store nothing else under it.</summary>
    public string Prefix { get; set; } = "cache/";

    /// <summary>
    /// Gets or sets the sliding expiration of entries that are set without any expiration. It must be positive.
    /// </summary>
    public TimeSpan DefaultSlidingExpiration { get; set; } = TimeSpan.FromMinutes(20);

    /// <summary>
    /// Gets or sets how long a read or a synchronous call waits for a response, within the client's
    /// <see cref="KvClientOptions.OperationTimeout"/>. Calls then fail at once until the cluster is back. Null = that
    /// timeout if the application has set it, or else 5 s.
    /// </summary>
    public TimeSpan? FailFastAfter { get; set; }
}
