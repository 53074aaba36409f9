// Owns the walk over the rows of one page of a scan, which lists, packs or counts them.
// Invariant: its work is bounded, however large or dead the values are, so other reads wait for one page at most.
using Google.Protobuf;
using Kv.Base;
using Kv.Engine;
using Kv.Protocol;
using Kv.Protocol.Scans;
using Kv.Protocol.V1;
using Kv.Store.Expiring;

namespace Kv.Store.Reads;

internal enum PageEnd : byte
{
    Complete = 0,

    /// <summary>It has met a TTL, and has no region time to judge it by.</summary>
    NeedsTime = 1,

    /// <summary>The iterator stands on a key that is due by the clock, but not by region time.</summary>
    AtDueKey = 2,

    /// <summary>The read has failed, since its response does not fit the memory.</summary>
    Rejected = 3,
}

/// <param name="read">A scan.</param>
/// <param name="rows">Of its range inside the region.</param>
/// <param name="time">Of the view of the rows; null = no TTL is expected.</param>
/// <param name="limits">The store's.</param>
/// <param name="packer">It may have rows of an earlier walk that has failed.</param>
internal sealed class PageWalk(ReadRequest read, IEngineIterator rows, ViewTime? time, Limits limits, RowPacker packer)
{
    /// <summary>Dead values that a page passes over; the next one goes on from there.</summary>
    private const int DeadMax = 10_000;

    /// <summary>A page reads values that it does not return for so many of the largest pages.</summary>
    private const int ReadPagesMax = 8;

    private readonly ScanRequest _scan = read.Scan!;
    private readonly ScanResponse _page = new();
    private readonly int _rowsMax = ScanOrder.Bound(read.Scan!.Limit, limits.ScanPageRowsMax);
    private readonly int _bytesMax = ScanOrder.Bound(read.Scan!.BytesMax, limits.ScanPageBytesMax);
    private readonly long _readBytesMax = (long)ReadPagesMax * limits.ScanPageBytesMax;
    private int _rowCount;
    private long _bytes;
    private long _readBytes;

    /// <summary>Null = no row is left.</summary>
    private ByteString? _next;

    public int DeadCount { get; private set; }

    private bool IsFull =>
        _rowCount >= _rowsMax || _bytes >= _bytesMax || DeadCount >= DeadMax || _readBytes >= _readBytesMax;

    public PageEnd Run()
    {
        packer.Clear();
        (bool reverse, bool hasLevels) = (_scan.Reverse, !_scan.Delimiter.IsEmpty);
        ScanOrder.MoveToStart(rows, reverse);
        if (_scan.CountsRows && !reverse && !hasLevels)
        {
            rows.NextWhile(TryCountWithoutTtl);
            _next = IsFull && rows.Valid ? ByteString.CopyFrom(KeySpace.ToUser(rows.Key)) : null;
        }

        while (rows.Valid)
        {
            if (_next is not null)
            {
                return PageEnd.Complete;
            }

            ReadOnlySpan<byte> internalKey = rows.Key;
            ReadOnlySpan<byte> key = KeySpace.ToUser(internalKey);
            ReadOnlySpan<byte> value = StoredValue.Read(rows.Value, out ulong revision, out ulong expiry);
            ulong ttlMs = 0;
            Ending? ending = expiry == 0 ? Ending.Alive : time?.Judge(internalKey, expiry, out ttlMs);
            if (ending is null or Ending.Due)
            {
                return ending is null ? PageEnd.NeedsTime : PageEnd.AtDueKey;
            }

            _readBytes += value.Length;
            ReadOnlySpan<byte> level = hasLevels && ending == Ending.Alive ? ScanLevels.Of(key, _scan) : default;
            if (ending == Ending.Dead)
            {
                DeadCount++;
            }
            else if (!TryAdd(key, _scan.KeysOnly || !level.IsEmpty ? default : value, revision, ttlMs))
            {
                return PageEnd.Rejected;
            }

            if (IsFull)
            {
                _next = ScanOrder.After(key, reverse);
            }

            if (level.IsEmpty)
            {
                ScanOrder.Move(rows, reverse);
            }
            else
            {
                rows.Seek(KeyOrder.PrefixEnd(KeySpace.ToInternal(level)));
            }
        }

        _next = null;
        return PageEnd.Complete;
    }

    /// <summary>After a complete walk. It also notes the page in the region's load.</summary>
    public ScanResponse ToResponse(RegionDescriptor region, HeldEdge? held)
    {
        ScanOrder.SetContinuation(_page, _scan, region, held, _next);
        if (_scan.CountsRows)
        {
            (_page.Count, _page.CountedBytes) = ((uint)_rowCount, (uint)_bytes);
            NoteLoad(region, []);
        }
        else if (_scan.PacksRows)
        {
            ScanRows packed = packer.Take();
            _page.PackedRows.Add(packed.Chunks);
            _page.Count = (uint)_rowCount;
            NoteLoad(region, packed.Select(static row => row.Key));
        }
        else
        {
            NoteLoad(region, _page.Rows.Select(static row => row.Key.Memory));
        }

        return _page;
    }

    private bool TryCountWithoutTtl(ReadOnlySpan<byte> internalKey, ReadOnlySpan<byte> stored)
    {
        int valueBytes = StoredValue.Read(stored, out _, out ulong expiry).Length;
        if (expiry != 0 || IsFull)
        {
            return false;
        }

        _readBytes += valueBytes;
        return TryAdd(KeySpace.ToUser(internalKey), value: default, revision: 0, ttlMs: 0);
    }

    /// <summary>False = the read has failed.</summary>
    private bool TryAdd(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, ulong revision, ulong ttlMs)
    {
        _bytes += 1 + key.Length + value.Length;
        _rowCount++;
        if (_scan.CountsRows)
        {
            return true;
        }

        if (!read.TryFitPage(_bytes, _rowCount - 1, _bytesMax, _rowsMax))
        {
            return false;
        }

        if (_scan.PacksRows)
        {
            packer.Add(key, value, revision, ttlMs);
        }
        else
        {
            (ByteString ownKey, ByteString ownValue) = (ByteString.CopyFrom(key), ByteString.CopyFrom(value));
            _page.Rows.Add(new KeyValue { Key = ownKey, Value = ownValue, Revision = revision, TtlMs = ttlMs });
        }

        return true;
    }

    /// <summary>The middle key stands for the page, or else the start of its range.</summary>
    private void NoteLoad(RegionDescriptor region, IEnumerable<ReadOnlyMemory<byte>> keys)
    {
        ReadOnlyMemory<byte> middle = keys.ElementAtOrDefault(_rowCount / 2);
        byte[] key = middle.IsEmpty
            ? region.Intersect(_scan.StartKey.Span, _scan.EndKey.Span).Start
            : KeySpace.ToInternal(middle.Span);
        read.Region.Load.NoteScan(key, keys);
        read.Region.Load.NoteReadBytes(key, _bytes);
    }
}
