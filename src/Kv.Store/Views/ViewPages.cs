// Reads pages of a region as it was when a view of it was opened. What transactions hold there has its place in the
// view if they had taken effect, which only the whole of the view tells: so the caller names them (Verdict law).
using Google.Protobuf;
using Kv.Engine;
using Kv.Protocol;
using Kv.Protocol.Commands;
using Kv.Protocol.V1;
using Kv.Protocol.Watching;
using Kv.Store.Transactions;

namespace Kv.Store.Views;

internal sealed class ViewPages
{
    /// <summary>Keys without anything to tell that a page passes over; the next one goes on from there.</summary>
    private const int PassedMax = 10_000;

    private const int RowOverheadBytes = 32;

    private readonly RegionView _view;
    private readonly ViewPageRequest _asked;
    private readonly HashSet<TransactionIdentity> _committed;

    private ViewPages(RegionView view, ViewPageRequest asked)
    {
        _view = view;
        _asked = asked;
        _committed = [.. asked.Committed.Select(static one => TransactionIdentity.FromMessage(one) ?? default)];
    }

    /// <summary>A page that does not fit the memory ends early, and must not be sent.</summary>
    public static ViewPage Read(RegionView view, ViewPageRequest asked, Limits limits, RequestMemory? memory) =>
        asked.Keys.Count > 0 ? new ViewPages(view, asked).ReadListed(limits, memory)
            : asked.LeasesOnly ? new ViewPages(view, asked).ReadLeases(limits, memory)
            : new ViewPages(view, asked).Read(limits, memory);

    private ViewPage ReadListed(Limits limits, RequestMemory? memory)
    {
        var page = new ViewPage();
        var region = KeyInterval.Of(_view.Region);
        int rowsMax = ScanOrder.Bound(_asked.Limit, limits.ScanPageRowsMax);
        int bytesMax = ScanOrder.Bound(_asked.BytesMax, limits.ScanPageBytesMax);
        long bytes = 0;
        foreach (ByteString key in _asked.Keys.Where(region.Contains))
        {
            if (page.Rows.Count == rowsMax || bytes >= bytesMax)
            {
                page.NextKey = key;
                break;
            }

            byte[] place = KeySpace.ToInternal(key.Span);
            byte[]? stored = _view.Data.Reader.Get(ColumnFamily.Data, place);
            byte[]? beside = _asked.Sequences || _view.HasHolds ? _view.Data.Reader.Get(ColumnFamily.Aux, place) : null;
            int rowBytes = key.Length + Math.Max(stored?.Length ?? 0, beside?.Length ?? 0);
            if (memory?.TryFitPage(bytes + rowBytes, page.Rows.Count, bytesMax) == false)
            {
                break;
            }

            if (RowOf(stored is not null, stored, beside) is { } row)
            {
                row.Key = key;
                bytes += key.Length + row.Value.Length + RowOverheadBytes;
                page.Rows.Add(row);
            }
        }

        return page;
    }

    private ViewPage Read(Limits limits, RequestMemory? memory)
    {
        var page = new ViewPage();
        (byte[] start, byte[] end) = _view.Region.Intersect(_asked.StartKey.Span, _asked.EndKey.Span);
        if (start.AsSpan().SequenceCompareTo(end) >= 0)
        {
            return page;
        }

        int rowsMax = ScanOrder.Bound(_asked.Limit, limits.ScanPageRowsMax);
        int bytesMax = ScanOrder.Bound(_asked.BytesMax, limits.ScanPageBytesMax);
        using IEngineIterator data = _view.Data.Reader.Walk(ColumnFamily.Data, start, end);
        if (_asked.PlansPages)
        {
            var plan = PagePlan.Make(data, new ScanRequest { BytesMax = _asked.BytesMax }, limits);
            return new ViewPage { PageBounds = { plan.Bounds }, NextKey = plan.Next ?? ByteString.Empty };
        }

        using IEngineIterator? beside = _asked.Sequences || _view.HasHolds
            ? _view.Data.Reader.Walk(ColumnFamily.Aux, start, end)
            : null;
        data.SeekToFirst();
        beside?.SeekToFirst();
        long bytes = 0;
        int passed = 0;
        while (data.Valid || beside is { Valid: true })
        {
            int order = beside is not { Valid: true } ? -1
                : data.Valid ? data.Key.SequenceCompareTo(beside.Key)
                : 1;
            ReadOnlySpan<byte> key = order <= 0 ? data.Key : beside!.Key;
            if (page.Rows.Count == rowsMax || bytes >= bytesMax || passed == PassedMax)
            {
                page.NextKey = ByteString.CopyFrom(KeySpace.ToUser(key));
                return page;
            }

            ReadOnlySpan<byte> stored = order <= 0 ? data.Value : default;
            ReadOnlySpan<byte> record = order >= 0 ? beside!.Value : default;
            int rowBytes = key.Length + (_asked.KeysOnly ? 0 : Math.Max(stored.Length, record.Length));
            if (memory?.TryFitPage(bytes + rowBytes, page.Rows.Count, bytesMax) == false)
            {
                return page;
            }

            ViewRow? row = RowOf(order <= 0, stored, record);
            if (row is null)
            {
                passed++;
            }
            else
            {
                row.Key = ByteString.CopyFrom(KeySpace.ToUser(key));
                bytes += row.Key.Length + row.Value.Length + RowOverheadBytes;
                page.Rows.Add(row);
            }

            if (order <= 0)
            {
                data.Next();
            }

            if (order >= 0)
            {
                beside!.Next();
            }
        }

        return page;
    }

    /// <summary>Every lease has its end in aux, so keys without a TTL cost nothing.</summary>
    private ViewPage ReadLeases(Limits limits, RequestMemory? memory)
    {
        var page = new ViewPage();
        (byte[] start, byte[] end) = _view.Region.Intersect(_asked.StartKey.Span, _asked.EndKey.Span);
        if (start.AsSpan().SequenceCompareTo(end) >= 0)
        {
            return page;
        }

        int bytesMax = ScanOrder.Bound(_asked.BytesMax, limits.ScanPageBytesMax);
        using IEngineIterator beside = _view.Data.Reader.Walk(ColumnFamily.Aux, start, end);
        long readBytes = 0;
        for (beside.SeekToFirst(); beside.Valid && readBytes < bytesMax; beside.Next())
        {
            bool hasTtl = AuxRecord.ReadExpiry(beside.Value) > 0;
            byte[]? stored = hasTtl ? _view.Data.Reader.Get(ColumnFamily.Data, beside.Key) : null;
            readBytes += beside.Key.Length + (stored?.Length ?? 0) + RowOverheadBytes;
            if (memory?.TryFitPage(readBytes, page.Rows.Count, bytesMax) == false)
            {
                return page;
            }

            if (RowOf(stored is not null, stored, beside.Value) is { LeaseMs: > 0 } row)
            {
                row.Key = ByteString.CopyFrom(KeySpace.ToUser(beside.Key));
                page.Rows.Add(row);
            }
        }

        page.NextKey = beside.Valid ? ByteString.CopyFrom(KeySpace.ToUser(beside.Key)) : ByteString.Empty;
        return page;
    }

    /// <summary>Null = there is nothing to tell of the key.</summary>
    private ViewRow? RowOf(bool found, ReadOnlySpan<byte> stored, ReadOnlySpan<byte> beside)
    {
        ulong time = _view.Opened.RegionTime;
        ulong held = 0;
        ReadOnlySpan<byte> marks = AuxRecord.ReadMarks(beside);
        if (!marks.IsEmpty)
        {
            foreach (Hold hold in KeyMarks.Decode(marks).Holds)
            {
                if (hold.Kind is HoldKind.Put or HoldKind.Delete
                    && (_committed.Contains(hold.Transaction) || _committed.Contains(hold.Transaction.Hashed())))
                {
                    found = hold.Kind == HoldKind.Put;
                    stored = hold.Stored;
                    held = _view.Opened.Revision;
                }
                else
                {
                    // For a held value time stands still.
                    time = Math.Min(time, hold.RegionTime);
                }
            }
        }

        var row = new ViewRow { Sequence = _asked.Sequences ? AuxRecord.ReadSequence(beside) : 0 };
        if (found)
        {
            ReadOnlySpan<byte> value = StoredValue.Read(stored, out ulong revision, out ulong expiry);
            bool isLease = (expiry & StoredValue.Lease) != 0;
            if (isLease || expiry == 0 || expiry > time)
            {
                row.Found = true;
                row.Value = _asked.KeysOnly ? ByteString.Empty : ByteString.CopyFrom(value);
                row.Revision = held > 0 ? held : revision;
                row.Expiry = isLease ? 0 : expiry;
                row.LeaseMs = isLease ? (uint)expiry : 0;
                row.LeaseEnd = isLease && _asked.Sequences ? AuxRecord.ReadExpiry(beside) : 0;
            }
        }

        return row.Found || row.Sequence > 0 ? row : null;
    }
}
