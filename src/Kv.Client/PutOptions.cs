namespace Kv.Client;

/// <summary>Options of a put. Immutable.</summary>
public sealed record PutOptions
{
    /// <summary>What applies when none are given.</summary>
    public static readonly PutOptions Default = new();

    /// <summary>
    /// How long the value lives, 1 ms to 100 years; null = until it is deleted. Then the key is absent, for everybody
    /// and in every respect. It counts from the moment that the put takes effect, by the clock of the store that leads
    /// the key's region. Another put without it gives the key a value that stays.
    /// </summary>
    public TimeSpan? TimeToLive { get; init; }

    /// <summary>
    /// Gets whether an existing key keeps its expiry time; <see cref="TimeToLive"/> then applies only to a new key.
    /// Requires protocol 7 on every store.
    /// </summary>
    public bool KeepTimeToLive { get; init; }
}
