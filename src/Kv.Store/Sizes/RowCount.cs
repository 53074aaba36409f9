// Owns one count of the live rows of a range, which is read in slices. Used inside the survey loop.
using System.Numerics;
using Kv.Base;
using Kv.Engine;

namespace Kv.Store.Sizes;

/// <param name="range">What it counts.</param>
/// <param name="began">When it began.</param>
/// <param name="applied">It sees the effects up to this index, and perhaps later ones.</param>
/// <param name="changes">Those that were noted before it began.</param>
internal sealed class RowCount(Piece range, Instant began, LogIndex applied, RowChanges changes)
{
    private const int BytesPerLook = 64 << 10;
    private const ulong ExpiryMicrosecondsMin = 1_000_000;

    /// <summary>The rows that expire at about each region time: the first one's time, and the bytes of all.</summary>
    private readonly Dictionary<ulong, (ulong Time, long Bytes)> _expiries = [];

    /// <summary>By the logarithm of a row's bytes.</summary>
    private readonly (long Rows, long Bytes)[] _sizes = new (long, long)[32];
    private ulong _nextExpiry = ulong.MaxValue;
    private ulong _regionTime;
    private byte[] _next = range.Start;
    private byte[]? _end;
    private long _expiredBytes;

    public Instant Began => began;

    public LogIndex Applied => applied;

    public RowChanges Changes => changes;

    public long Bytes { get; private set; }

    /// <summary>See <see cref="JobRows.WeightOf"/>.</summary>
    public long JobBytes { get; private set; }

    /// <summary>Reads until it is told to pause. True = the count is complete.</summary>
    public bool Continue(IEngine engine, ulong now, Func<bool> isPauseDue)
    {
        _regionTime = _regionTime == 0 ? now : _regionTime;
        long readBytes = 0;
        using IEngineIterator rows = engine.Walk(ColumnFamily.Data, _next, _end ?? range.End);
        for (rows.SeekToFirst(); rows.Valid; rows.Next())
        {
            ReadOnlySpan<byte> key = rows.Key;
            if (readBytes >= BytesPerLook)
            {
                readBytes = 0;
                if (isPauseDue())
                {
                    _next = key.ToArray();
                    _end ??= EndOf(rows);
                    return false;
                }
            }

            ReadOnlySpan<byte> stored = rows.Value;
            readBytes += key.Length + stored.Length;
            Add(key, new LiveRow(key, stored, now));
        }

        return true;
    }

    /// <summary>The counted bytes that may have expired by now.</summary>
    public long ExpiredBytesAt(ulong now)
    {
        if (now >= _nextExpiry)
        {
            _expiredBytes = _expiries.Values.Where(one => one.Time <= now).Sum(static one => one.Bytes);
            _nextExpiry = _expiries.Values.Select(static one => one.Time).Where(time => time > now)
                .DefaultIfEmpty(ulong.MaxValue).Min();
        }

        return _expiredBytes;
    }

    /// <summary>About the bytes of the largest rows, and so the most that so many writes can have removed.</summary>
    public long BytesOfLargest(long rowCount)
    {
        long bytes = 0;
        for (int size = _sizes.Length - 1; size >= 0 && rowCount > 0; size--)
        {
            (long rows, long allBytes) = _sizes[size];
            bytes += rowCount >= rows ? allBytes : rowCount * (allBytes / rows);
            rowCount -= rows;
        }

        return bytes;
    }

    /// <summary>A slow count of a rolling log would otherwise have both its deleted and its newest rows.</summary>
    private static byte[] EndOf(IEngineIterator rows)
    {
        rows.SeekToLast();
        return [.. rows.Key, 0];
    }

    private void Add(ReadOnlySpan<byte> key, LiveRow row)
    {
        if (row.Bytes == 0)
        {
            return;
        }

        ref (long Rows, long Bytes) size = ref _sizes[BitOperations.Log2((ulong)row.Bytes)];
        size = (size.Rows + 1, size.Bytes + row.Bytes);
        Bytes += row.Bytes;
        JobBytes += JobRows.WeightOf(key, row.Value);
        if (row.Expiry != 0)
        {
            // The time that is left keeps its first three bits, so there are few groups, and none spans a long time.
            ulong left = Math.Max(ExpiryMicrosecondsMin, row.Expiry - Math.Min(row.Expiry, _regionTime));
            int dropped = BitOperations.Log2(left) - 2;
            ulong rounded = left >> dropped << dropped;
            (ulong time, long bytes) = _expiries.GetValueOrDefault(rounded, (ulong.MaxValue, 0));
            _expiries[rounded] = (Math.Min(time, row.Expiry), bytes + row.Bytes);
            _nextExpiry = Math.Min(_nextExpiry, row.Expiry);
        }
    }
}
