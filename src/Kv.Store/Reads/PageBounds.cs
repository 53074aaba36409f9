// Owns where the next pages of a range would end, so that a client can read several at once. Invariant: the bounds
// ascend, and each is the first key of the page after it.
using Google.Protobuf;
using Kv.Engine;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Store.Reads;

internal static class PageBounds
{
    private const int CountMax = 64;
    private const int KeyBytesMax = 8 * 1024;
    private const int RowOverheadBytes = 32;

    /// <summary>Bounds the work of one request to that of so many of the largest pages.</summary>
    private const int FullPagesMax = 4;

    public static List<PageBound> Find(IEngineIterator rows, uint askedBytes, Limits limits)
    {
        int pageBytes = ReadLoop.Bound(askedBytes, limits.ScanPageBytesMax);
        long bytesLeft = (long)FullPagesMax * limits.ScanPageBytesMax;
        int keyBytesLeft = KeyBytesMax;
        List<PageBound> bounds = [];
        int bytes = 0;
        rows.SeekToFirst();
        while (rows.Valid && bounds.Count < CountMax && bytesLeft > 0 && keyBytesLeft > 0)
        {
            if (bytes >= pageBytes)
            {
                var end = ByteString.CopyFrom(KeySpace.ToUser(rows.Key));
                bounds.Add(new PageBound { EndKey = end, Bytes = (uint)bytes });
                bytesLeft -= bytes;
                keyBytesLeft -= rows.Key.Length;
                bytes = 0;
            }

            bytes += rows.Key.Length + rows.Value.Length + RowOverheadBytes;
            rows.Next();
        }

        return bounds;
    }
}
