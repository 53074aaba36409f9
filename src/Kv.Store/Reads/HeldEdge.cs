using Google.Protobuf;
using Kv.Protocol;
using Kv.Protocol.Commands;
using Kv.Store.Transactions;

namespace Kv.Store.Reads;

/// <summary>
/// Where a page of a scan ends early: at a key that a transaction holds, whether or not it has a value.
/// </summary>
/// <param name="Key">Internal.</param>
/// <param name="Hold">What holds it.</param>
/// <param name="IsFirst">The page would begin there.</param>
/// <param name="Next">Where the next page begins, or ends in reverse, as the caller names it.</param>
internal sealed record HeldEdge(byte[] Key, Hold Hold, bool IsFirst, ByteString Next)
{
    /// <summary>Cuts [start, end) at the first held key in the direction of the scan; null = there is none.</summary>
    public static HeldEdge? Cut(
        ReadRequest read, RegionDescriptor region, HoldSet? holds, ref byte[] start, ref byte[] end)
    {
        if (holds is null || read.Scan is not { } scan || region.IsSystem
            || holds.FirstBlocked(start, end, scan.Reverse, TransactionIdentity.FromMessage(scan.Transaction))
                is not { } held)
        {
            return null;
        }

        byte[] behind = [.. held.Key, 0];
        bool isFirst = scan.Reverse
            ? behind.AsSpan().SequenceCompareTo(end) >= 0
            : held.Key.AsSpan().SequenceEqual(start);
        if (scan.Reverse)
        {
            start = isFirst ? start : behind;
        }
        else
        {
            end = isFirst ? end : held.Key;
        }

        return new HeldEdge(
            held.Key, held.Hold, isFirst, ByteString.CopyFrom(KeySpace.ToUser(scan.Reverse ? behind : held.Key)));
    }
}
