namespace Kv.Store.Sharing;

/// <summary>The counters of a <see cref="Traffic"/> at one moment.</summary>
public readonly record struct TrafficTotals(long Requests, long RequestBytes, long ResponseBytes, long Rejections);
