using Kv.Protocol.V1;

namespace Kv.Client.Core;

/// <summary>
/// What a view has of one region: where it is kept, and which transactions belong to it. The stores stay those that had
/// the region when it was opened, whatever becomes of it.
/// </summary>
internal sealed class ViewPart
{
    internal ViewPart(
        ulong viewId, ReadOnlyMemory<byte> start, ReadOnlyMemory<byte> end, ViewStepResult opened, ulong[] storeIds)
    {
        ViewId = viewId;
        Start = start;
        End = end;
        Opened = opened;
        StoreIds = storeIds;
        Left = [.. storeIds];
    }

    /// <summary>The first key that it has.</summary>
    public ReadOnlyMemory<byte> Start { get; }

    /// <summary>The key behind the last one; empty = it goes to the end of all keys.</summary>
    public ReadOnlyMemory<byte> End { get; }

    /// <summary>Of the region when it was opened.</summary>
    public ulong Revision => Opened.Revision;

    /// <summary>Of the region when it was opened, in microseconds.</summary>
    public ulong RegionTime => Opened.RegionTime;

    /// <summary>The region then.</summary>
    public Region Region => Opened.Region;

    internal ulong ViewId { get; }

    internal ulong ClusterId { get; init; }

    internal ViewStepResult Opened { get; }

    /// <inheritdoc cref="KvViewRegion.DataVersion"/>
    internal string? DataVersion =>
        Opened.DataVersion.IsEmpty ? null : Convert.ToHexStringLower(Opened.DataVersion.Span);

    /// <summary>Of the transactions that held keys, those that had taken effect.</summary>
    internal IReadOnlyList<TransactionId> Committed { get; init; } = [];

    /// <summary>Stores that had the region then, in the order in which they are asked first.</summary>
    internal IReadOnlyList<ulong> StoreIds { get; }

    /// <summary>Those that may have it still, in the order in which they are asked next. The pump's.</summary>
    internal List<ulong> Left { get; }

    /// <summary>The TTL that the row had left when the view was opened; 0 = none.</summary>
    internal ulong TtlMsOf(ViewRow row)
    {
        // A key that a transaction holds is present although its expiry has passed.
        ulong leftMicroseconds = row.Expiry - Math.Min(row.Expiry, RegionTime);
        return row.Expiry > 0 ? Math.Max(1, leftMicroseconds / 1_000) : row.LeaseMs;
    }
}
