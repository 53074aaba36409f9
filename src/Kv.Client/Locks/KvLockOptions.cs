namespace Kv.Client;

/// <summary>Options of a lock.</summary>
public sealed record KvLockOptions
{
    /// <summary>The default options.</summary>
    public static readonly KvLockOptions Default = new();

    /// <summary>
    /// Gets the lock's TTL, up to 7 days. The lock expires one TTL after its holder crashes. The client renews it every
    /// TTL/3.
    /// </summary>
    public TimeSpan TimeToLive { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Gets the holder's name, which <c>LockOwnerAsync</c> returns; null = the machine name and process id.
    /// </summary>
    public string? Owner { get; init; }

    /// <summary>
    /// Gets whether <c>LockAsync</c> keeps trying while the cluster is unavailable, until its token is canceled.
    /// Otherwise it throws after <see cref="KvClientOptions.OperationTimeout"/>. <c>LeadAsync</c> always keeps trying.
    /// </summary>
    public bool WaitThroughOutages { get; init; }

    /// <summary>
    /// Gets whether fair callers get the lock in their order of arrival. Each waiter holds a key that begins with the
    /// lock's name and <c>#waiting/</c>. <c>LeadAsync</c> is always fair.
    /// </summary>
    public bool Fair { get; init; }

    /// <summary>Null = the client's.</summary>
    internal TimeProvider? Clock { get; init; }

    /// <summary>A ticket excludes nobody, so it is renewed for as long as its key exists.</summary>
    internal bool IsTicket { get; init; }

    /// <summary>The source of marks and lots.</summary>
    internal Func<ulong> Random { get; init; } = Core.LockProtocol.DrawMark;
}
