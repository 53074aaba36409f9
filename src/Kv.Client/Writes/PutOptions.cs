namespace Kv.Client;

/// <summary>Options of a put.</summary>
public sealed record PutOptions
{
    /// <summary>The default options.</summary>
    public static readonly PutOptions Default = new();

    /// <summary>
    /// Gets the TTL, from 1 ms to 100 years; null = the key never expires. The TTL starts when the put takes effect, by
    /// the clock of the region's leader. A later put without a TTL removes it.
    /// </summary>
    public TimeSpan? TimeToLive { get; init; }

    /// <summary>
    /// Gets whether an existing key keeps its expiry time; <see cref="TimeToLive"/> then applies only to a new key.
    /// </summary>
    public bool KeepTimeToLive { get; init; }

    /// <summary>
    /// Gets whether <c>UpdateJsonAsync</c> writes exactly what its function returns, as a put does. Otherwise it keeps
    /// the stored names, and the fields that its type does not read.
    /// </summary>
    public bool ReplaceDocument { get; init; }
}
