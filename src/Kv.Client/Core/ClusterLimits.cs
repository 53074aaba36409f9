// Owns the size limits that the client checks before it sends: the caller's own, or else those that the stores report.
// Stores may differ during a rolling restart. Then the highest limits count, and the region's leader decides.
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Client.Core;

/// <param name="given">The default object stands for the cluster's limits.</param>
internal sealed class ClusterLimits(Limits given)
{
    private readonly bool _followsCluster = ReferenceEquals(given, Limits.Default);
    private readonly Dictionary<StoreLane, StoreLimits> _reported = [];

    // Written by the pump, read by any thread.
    private volatile Limits _current = given;
    private volatile bool _areKnown;

    /// <summary>The limits that operations are checked against now. Safe from any thread.</summary>
    public Limits Current => _current;

    /// <summary>Whether a store has responded.</summary>
    public bool AreKnown => _areKnown;

    /// <summary>Whether the operation exceeds only limits that a store's settings can raise.</summary>
    public bool MayBeTooLowFor(ClientOperation operation) =>
        _followsCluster && operation.CheckOnce(_current) is not null && operation.Check(Limits.Ceilings) is null;

    public void OnResponse(StoreLane lane, StoreLimits? reported)
    {
        if (reported is not null && _followsCluster)
        {
            _reported[lane] = reported;
            _current = Limits.Default with
            {
                KeyBytesMax = Highest(static one => one.KeyBytesMax),
                ValueBytesMax = Highest(static one => one.ValueBytesMax),
                BatchCountMax = Highest(static one => one.BatchCountMax),
                BatchBytesMax = Highest(static one => one.BatchBytesMax),
                MultiGetCountMax = Highest(static one => one.MultiGetCountMax),
            };
        }

        if (!_areKnown)
        {
            _areKnown = true;
        }
    }

    private int Highest(Func<StoreLimits, uint> limit) => (int)Math.Min(_reported.Values.Max(limit), int.MaxValue);
}
