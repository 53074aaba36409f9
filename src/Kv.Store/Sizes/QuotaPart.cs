// Owns the part of one quota's prefix in one region: its last count, and what has changed since. The region's apply
// loop notes the changes, and the survey loop does the rest. Invariant: the changes only decide when to count.
using Google.Protobuf;
using Kv.Base;
using Kv.Engine;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Store.Sizes;

/// <param name="region">Is led here.</param>
/// <param name="prefix">The quota's.</param>
/// <param name="range">The region's keys with that prefix.</param>
/// <param name="parent">The part of the longest other prefix that contains this one.</param>
internal sealed class QuotaPart(RegionHandle region, ByteString prefix, Piece range, QuotaPart? parent)
{
    /// <summary>The writes that were admitted before a quota was reached are applied within this time.</summary>
    private const int InFlightMs = 2_000;

    // Written by the apply loop. A batch may be in progress when the part is made, so it begins as changed.
    private ulong _changedAfter = region.Applied.Value;
    private long _putBytes;
    private long _writes;
    private long _rangeDeletes;

    private RowCount? _count;
    private RowCount? _counting;
    private Instant _settlesAt = Instant.Never;
    private bool _isSettled;
    private long _writesSeen;

    /// <summary>
    /// The share of the bytes put between its last two counts by which it grew. Overwrites add nothing.
    /// </summary>
    private double _growth = 1;

    /// <summary>
    /// Of the counts until it settles, since a job that moves between regions may be in no last count.
    /// </summary>
    private long _jobBytesHighest;

    public ByteString Prefix => prefix;

    public Piece Range => range;

    public QuotaPart? Parent => parent;

    public Instant CountedAt => _count?.Began ?? Instant.Zero;

    public bool IsCounting => _counting is not null;

    /// <summary>Null = it has not been counted.</summary>
    public Quota? Usage => _count is null ? null : new Quota
    {
        Prefix = prefix,
        UsedBytes = (ulong)_count.Bytes,
        JobBytes = (ulong)_count.JobBytes,
        JobBytesMax = (ulong)Math.Max(_count.JobBytes, _jobBytesHighest),
        IsSettled = _isSettled,
    };

    private RowChanges Changes =>
        new(Volatile.Read(ref _putBytes), Volatile.Read(ref _writes), Volatile.Read(ref _rangeDeletes));

    public void OnPut(long bytes)
    {
        Note(ref _putBytes, bytes);
        Note(ref _writes, 1);
    }

    public void OnDelete() => Note(ref _writes, 1);

    public void OnDeleteRange() => Note(ref _rangeDeletes, 1);

    /// <summary>Whether it has been written since the last call.</summary>
    public bool TakeIsBusy()
    {
        long seen = _writesSeen;
        _writesSeen = Changes.Writes;
        return _writesSeen != seen;
    }

    /// <summary>
    /// Notes whether its count has all writes from before the quota was reached. True = that is news.
    /// </summary>
    public bool Settle(Quota quota, Instant now)
    {
        bool wasSettled = _isSettled;
        if (!QuotaRules.IsReached(quota))
        {
            (_settlesAt, _isSettled, _jobBytesHighest) = (Instant.Never, false, 0);
        }
        else if (_settlesAt == Instant.Never)
        {
            _settlesAt = now.PlusMs(InFlightMs);
        }
        else if (now >= _settlesAt && _count is not null)
        {
            _isSettled |= _count.Began >= _settlesAt || !IsWrittenSince(_count);
        }

        return _isSettled != wasSettled;
    }

    /// <summary>
    /// Each part has a share of the distance between usage and quota, by its size. The usage can cross the quota only
    /// once some part has changed by its share.
    /// </summary>
    public CountUrgency UrgencyFor(Quota quota, ulong regionTime)
    {
        if (_count is not { } count)
        {
            return QuotaRules.IsReached(quota) ? CountUrgency.Release : CountUrgency.Urgent;
        }

        long expiredBytes = count.ExpiredBytesAt(regionTime);
        if (expiredBytes == 0 && !IsWrittenSince(count))
        {
            return CountUrgency.None;
        }

        (RowChanges now, RowChanges before) = (Changes, count.Changes);
        double distance = Math.Abs((double)quota.BytesMax - quota.UsedBytes);
        double share = count.Bytes * distance / Math.Max(1, quota.UsedBytes);
        long removedBytes = now.RangeDeletes > before.RangeDeletes
            ? count.Bytes
            : expiredBytes + count.BytesOfLargest(now.Writes - before.Writes);
        if (QuotaRules.IsReached(quota))
        {
            return removedBytes > share ? CountUrgency.Release : CountUrgency.Due;
        }

        // A count that is too high would let the others' growth reach the quota too early.
        long putBytes = now.PutBytes - before.PutBytes;
        return putBytes * _growth >= share ? CountUrgency.Urgent
            : Math.Max(putBytes, removedBytes) >= share ? CountUrgency.Due
            : CountUrgency.Routine;
    }

    /// <summary>Continues the count in progress, or begins one. True = it has a new count.</summary>
    public bool Count(IEngine engine, Instant now, ulong regionTime, Func<bool> isPauseDue)
    {
        // A slice that fails has added some of its rows, so its count is dropped.
        RowCount count = _counting ?? new RowCount(range, now, region.Applied, Changes);
        _counting = null;
        _jobBytesHighest = Math.Max(_jobBytesHighest, _isSettled ? 0 : _count?.JobBytes ?? 0);
        bool isComplete = count.Continue(engine, regionTime, isPauseDue);
        if (isComplete && count.Changes.PutBytes - _count?.Changes.PutBytes is > 0 and long putBytes)
        {
            _growth = Math.Clamp((double)(count.Bytes - _count!.Bytes) / putBytes, 0, 1);
        }

        (_count, _counting) = isComplete ? (count, null) : (_count, count);
        return isComplete;
    }

    /// <summary>A change is noted before it is written, and so shows only once the region has applied more.</summary>
    private bool IsWrittenSince(RowCount count) =>
        region.Applied.Value > count.Applied.Value && Volatile.Read(ref _changedAfter) >= count.Applied.Value;

    private void Note(ref long sum, long amount)
    {
        Volatile.Write(ref sum, sum + amount);
        Volatile.Write(ref _changedAfter, region.Applied.Value);
    }
}
