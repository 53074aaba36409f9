namespace Kv.Client.Core;

/// <summary>How a commit takes its turn at contended keys. The default waits in their queues.</summary>
/// <param name="WaitedMs">How long the transaction has run before this commit.</param>
/// <param name="Reservation">Its reservation; 0 = none.</param>
/// <param name="Yields">
/// Ends uncommitted at a contended key instead of waiting, since the values that it has read will change meanwhile.
/// </param>
internal readonly record struct CommitTurn(long WaitedMs, ulong Reservation, bool Yields)
{
    /// <summary>
    /// Whether the commit takes range intents at once. A leader that declines to check the ranges still uses up the
    /// reservation, so a transaction that keeps conflicting must not risk that again.
    /// </summary>
    public bool NeedsIntents { get; init; }

    /// <summary>The pump of the site that the transaction has read; null = it may commit at any.</summary>
    public ClientPump? Site { get; init; }
}
