using Kv.Base;
using Kv.Protocol.V1;

namespace Kv.Store.Requests;

/// <summary>An encoded write on its way to the raft loop.</summary>
internal readonly record struct Proposal(
    RegionHandle Region, ulong Version, ArraySegment<byte> Command, ulong RequestId, Instant Deadline,
    IResponseSink Sink)
{
    /// <summary>The internal key under which its bytes count as load; null = none.</summary>
    public byte[]? Key { get; init; }

    public Term RequiredTerm { get; init; }

    /// <summary>It is the store's own write, not a client's.</summary>
    public bool IsOwn { get; init; }

    /// <inheritdoc cref="PendingWrite.LacksIdentity"/>
    public bool LacksIdentity { get; init; }

    /// <inheritdoc cref="PendingWrite.Rejection"/>
    public RegionError? Rejection { get; init; }

    /// <inheritdoc cref="PendingWrite.IsOutOfSpace"/>
    public Func<bool>? IsOutOfSpace { get; init; }

    /// <summary>What applying it costs beyond its bytes.</summary>
    public long WorkBytes { get; init; }

    public long ReturnedBytes { get; init; }

    /// <inheritdoc cref="PendingWrite.AllowsStaging"/>
    public bool AllowsStaging { get; init; }

    /// <inheritdoc cref="PendingWrite.Ranges"/>
    public Transactions.RangeCheck? Ranges { get; init; }
}
