namespace Kv.Client;

/// <summary>
/// Thrown when an operation was rejected before it was sent: no seed was reachable, too many operations are waiting, or
/// the client is closed. Nothing was written.
/// </summary>
public sealed class KvUnavailableException : KvException
{
    /// <inheritdoc cref="KvException(string, Exception?)"/>
    public KvUnavailableException(string message, Exception? innerException = null)
        : base(message, innerException)
    {
    }

    /// <summary>
    /// Gets whether stores responded, but none that runs placement: the system region has no leader. It elects one by
    /// itself, unless most of its stores are permanently lost.
    /// </summary>
    public bool IsPlacementMissing { get; init; }

    /// <summary>Whether the client was closed, so that no retry can succeed.</summary>
    internal bool IsClosed { get; private init; }

    /// <summary>Whether the client has moved to another site, where the work can start again at once.</summary>
    internal bool IsSiteChange { get; private init; }

    internal static KvUnavailableException SiteChanged() =>
        new("the client has moved to another site") { IsSiteChange = true };

    internal static KvUnavailableException Closed() => new("the client was closed") { IsClosed = true };

    internal static KvUnavailableException Replaced(string address, string reason) => new(
        $"the cluster at {address} was replaced: {reason}; create a new client, or restart the program")
    {
        IsClusterReplaced = true,
    };

    internal static KvUnavailableException NoStore(IReadOnlyList<string> seeds, Exception cause) => new(
        $"no store responded at {string.Join(", ", seeds)}; is the cluster running and bootstrapped? "
            + $"{cause.Message}", cause);

    internal static KvUnavailableException NoPlacement(string answers, Exception cause) => new(
        "stores responded, but none that runs placement: the system region (region 1) has no leader, or its leader is "
            + $"unreachable: {answers}",
        cause)
    {
        IsPlacementMissing = true,
    };
}
