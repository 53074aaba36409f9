// Owns what the direction of a scan means for its iterator, and for the key at which its next page begins.
using Google.Protobuf;
using Kv.Engine;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Store.Reads;

internal static class ScanOrder
{
    /// <summary>The caller's bound of a page, where it is below the store's; 0 = it has named none.</summary>
    public static int Bound(uint asked, int most) => asked == 0 ? most : (int)Math.Min(asked, (uint)most);

    public static void MoveToStart(IEngineIterator rows, bool reverse)
    {
        if (reverse)
        {
            rows.SeekToLast();
        }
        else
        {
            rows.SeekToFirst();
        }
    }

    public static void Move(IEngineIterator rows, bool reverse)
    {
        if (reverse)
        {
            rows.Prev();
        }
        else
        {
            rows.Next();
        }
    }

    /// <summary>Where the page begins, or in reverse ends, that follows the row with this user key.</summary>
    public static ByteString After(ReadOnlySpan<byte> key, bool reverse) =>
        ByteString.CopyFrom(reverse ? key : [.. key, 0]);

    /// <summary>
    /// Where the next page begins: at <paramref name="next"/> while rows are left, else at a held key, or at the
    /// region's edge while the range goes on.
    /// </summary>
    public static void SetContinuation(
        ScanResponse page, ScanRequest scan, RegionDescriptor region, HeldEdge? held, ByteString? next)
    {
        page.NextKey = next ?? held?.Next ?? EdgeOf(region, scan);
        page.More = !page.NextKey.IsEmpty;
    }

    /// <summary>Empty = the range ends in the region.</summary>
    private static ByteString EdgeOf(RegionDescriptor region, ScanRequest scan)
    {
        ReadOnlySpan<byte> edge = scan.Reverse ? KeySpace.StartToUser(region.Start) : KeySpace.EndToUser(region.End);
        bool goesOn = scan.Reverse
            ? edge.SequenceCompareTo(scan.StartKey.Span) > 0
            : scan.EndKey.IsEmpty || edge.SequenceCompareTo(scan.EndKey.Span) < 0;
        return goesOn ? ByteString.CopyFrom(edge) : ByteString.Empty;
    }
}
