namespace Kv.Client.Extensions;

/// <summary>How <see cref="KvDistributedCache"/> keeps its entries.</summary>
public sealed class KvCacheOptions
{
    /// <summary>
    /// What the keys of all entries begin with. Nothing else may be kept there: old rows are deleted.
    /// </summary>
    public string Prefix { get; set; } = "cache/";

    /// <summary>
    /// How long an entry lives that is set without any expiration, counted from when it was last used. More than 0.
    /// </summary>
    public TimeSpan DefaultSlidingExpiration { get; set; } = TimeSpan.FromMinutes(20);

    /// <summary>
    /// How often expired entries without a TTL are deleted, over all processes that share the prefix. Sweeps stop once
    /// every entry has a TTL. More than 0.
    /// </summary>
    public TimeSpan SweepInterval { get; set; } = TimeSpan.FromMinutes(30);
}
