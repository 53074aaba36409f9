using Kv.Protocol.V1;

namespace Kv.Client.Core;

/// <summary>
/// The memory for the responses of an operation that a store routes for a caller. Each request allows only a small
/// response. For a larger one the leader names the size, and the call asks again once that is reserved. Thread-safe.
/// </summary>
internal interface IResponseBudget
{
    /// <summary>A response of this size needs no reservation.</summary>
    const uint SmallBytes = 16 * 1024;

    /// <summary>
    /// Whether the operation may wait for more memory. Operations that wait while they hold much would wait for each
    /// other.
    /// </summary>
    bool MayWait { get; }

    /// <summary>The user or address, whose operations share a turn at a busy store.</summary>
    string? Tenant => null;

    /// <summary>Reserves a response that has not arrived yet.</summary>
    bool TryReserve(long bytes);

    /// <summary>Ends such a reservation.</summary>
    void Release(long bytes);

    /// <summary>Counts what has arrived, until the caller has sent it on.</summary>
    void Keep(long bytes);

    /// <inheritdoc cref="Keep(long)"/>
    void Keep(Response response);
}
