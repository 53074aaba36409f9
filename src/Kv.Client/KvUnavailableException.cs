namespace Kv.Client;

/// <summary>
/// The operation was refused without being sent: no seed could be reached, the client has too many operations waiting,
/// or it is closed. Nothing was written.
/// </summary>
public sealed class KvUnavailableException : KvException
{
    /// <inheritdoc cref="KvException(string, Exception?)"/>
    public KvUnavailableException(string message, Exception? innerException = null)
        : base(message, innerException)
    {
    }

    /// <summary>
    /// Whether stores did answer, but none that runs placement could be found: the system region has no leader now. It
    /// gets one by itself, unless most of its stores are lost for good.
    /// </summary>
    public bool IsPlacementMissing { get; init; }

    /// <summary>Whether the client was closed, so that no retry can succeed.</summary>
    internal bool IsClosed { get; private init; }

    internal static KvUnavailableException Closed() => new("the client was closed") { IsClosed = true };

    internal static KvUnavailableException NoStore(IReadOnlyList<string> seeds, Exception cause) => new(
        $"no store answered at {string.Join(", ", seeds)}; is the cluster running and founded? {cause.Message}", cause);

    internal static KvUnavailableException NoPlacement(string answers, Exception cause) => new(
        "stores answered, but none that runs placement: the system region (region 1) has no leader, or it cannot be "
        + $"reached: {answers}",
        cause)
    {
        IsPlacementMissing = true,
    };
}
