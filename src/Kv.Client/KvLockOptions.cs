namespace Kv.Client;

/// <summary>Options of a lock. Immutable.</summary>
public sealed record KvLockOptions
{
    /// <summary>What applies when none are given.</summary>
    public static readonly KvLockOptions Default = new();

    /// <summary>
    /// How long the lock stays with a holder who cannot be heard any more, up to 7 days. It is renewed each third of
    /// that, so a short time costs writes, and a long one lets others wait for a holder who has died.
    /// </summary>
    public TimeSpan TimeToLive { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// What others are told who ask who holds the lock, such as the name of a leader; null = machine and process.
    /// </summary>
    public string? Owner { get; init; }

    /// <summary>
    /// Gets whether <c>LockAsync</c> keeps trying while the cluster is unavailable, until its token is canceled.
    /// Otherwise it throws after <see cref="KvClientOptions.OperationTimeout"/>. <c>LeadAsync</c> always keeps trying.
    /// </summary>
    public bool WaitThroughOutages { get; init; }

    /// <summary>Null = the client's.</summary>
    internal TimeProvider? Clock { get; init; }
}
