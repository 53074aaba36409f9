// Owns where the next pages of a range would end, so that a client can read several at once. Invariant: the bounds
// follow each other in the scan's order, and rows are left after each.
using Google.Protobuf;
using Kv.Engine;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Store.Reads;

/// <param name="Bounds">In the scan's order.</param>
/// <param name="RowCount">Of the rows that it covers.</param>
/// <param name="Next">Where the next plan begins; null = no row is left.</param>
internal sealed record PagePlan(List<PageBound> Bounds, int RowCount, ByteString? Next)
{
    private const int BoundsMax = 128;
    private const int KeyBytesMax = 8 * 1024;
    private const int RowOverheadBytes = 32;

    // The work of one request, in the largest pages.
    private const int ReadPagesMax = 16;
    private const int RowPagesMax = 6;

    public static PagePlan Make(IEngineIterator rows, ScanRequest scan, Limits limits)
    {
        int pageBytes = ScanOrder.Bound(scan.BytesMax, limits.ScanPageBytesMax);
        int rowsMax = ScanOrder.Bound(scan.PlanLimit, RowPagesMax * limits.ScanPageRowsMax);
        long readBytesLeft = (long)ReadPagesMax * limits.ScanPageBytesMax;
        (int keyBytesLeft, int bytes, int rowCount) = (KeyBytesMax, 0, 0);
        List<PageBound> bounds = [];
        for (ScanOrder.MoveToStart(rows, scan.Reverse); rows.Valid;)
        {
            bytes += rows.Key.Length + (scan.PlansKeys ? 0 : rows.Value.Length) + RowOverheadBytes;
            readBytesLeft -= rows.Value.Length;
            bool isSpent = ++rowCount == rowsMax || readBytesLeft <= 0;
            ByteString? end =
                isSpent || bytes >= pageBytes ? ScanOrder.After(KeySpace.ToUser(rows.Key), scan.Reverse) : null;
            ScanOrder.Move(rows, scan.Reverse);
            if (end is null || !rows.Valid)
            {
                continue;
            }

            bounds.Add(new PageBound { EndKey = end, Bytes = (uint)bytes });
            (bytes, keyBytesLeft) = (0, keyBytesLeft - end.Length);
            if (isSpent || bounds.Count == BoundsMax || keyBytesLeft <= 0)
            {
                return new PagePlan(bounds, rowCount, end);
            }
        }

        return new PagePlan(bounds, rowCount, Next: null);
    }

    public ScanResponse ToResponse(ScanRequest scan, RegionDescriptor region, HeldEdge? held)
    {
        var response = new ScanResponse { PageBounds = { Bounds }, Count = (uint)RowCount };
        ScanOrder.SetContinuation(response, scan, region, held, Next);
        return response;
    }
}
