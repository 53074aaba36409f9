namespace Kv.Client;

/// <summary>Options of a put.</summary>
public sealed record PutOptions
{
    /// <summary>The default options.</summary>
    public static readonly PutOptions Default = new();

    private readonly bool? _keepsTimeToLive;

    /// <summary>
    /// Gets the TTL, from 1 ms to 100 years; null = a put's key never expires, and an update keeps the TTL. The TTL
    /// starts when the put takes effect, by the clock of the region's leader. A later put without a TTL removes it.
    /// </summary>
    public TimeSpan? TimeToLive { get; init; }

    /// <summary>
    /// Gets whether an existing key keeps its expiry time; <see cref="TimeToLive"/> then applies only to a new key. An
    /// update or increment keeps it by default: set this to false to remove the TTL.
    /// </summary>
    public bool KeepTimeToLive { get => _keepsTimeToLive == true; init => _keepsTimeToLive = value; }

    /// <summary>
    /// Gets whether <c>UpdateJsonAsync</c> writes exactly what its function returns, as a put does. Otherwise it keeps
    /// the stored names, and the fields that its type does not read.
    /// </summary>
    public bool ReplaceDocument { get; init; }

    /// <summary>Whether a put-if-absent takes its TTL as a lease. Only locks, tickets and registrations do.</summary>
    internal bool IsLease { get; init; }

    /// <summary>An update keeps the TTL, unless the options say what becomes of it.</summary>
    internal PutOptions ForUpdate() =>
        TimeToLive is null && _keepsTimeToLive is null ? this with { KeepTimeToLive = true } : this;
}
