using Kv.Base;
using Kv.Protocol;

namespace Kv.Store.Sizes;

/// <summary>A range of internal keys, up to below its end.</summary>
internal readonly record struct Piece(byte[] Start, byte[] End)
{
    /// <summary>The region's keys that begin with a user's prefix; null = it can have none.</summary>
    public static Piece? Of(RegionDescriptor region, ReadOnlySpan<byte> prefix) =>
        new Piece(region.Start, region.End).Below(KeySpace.ToInternal(prefix));

    /// <summary>Its keys that begin with an internal prefix; null = it can have none.</summary>
    public Piece? Below(byte[] prefix)
    {
        byte[] prefixEnd = KeyOrder.PrefixEnd(prefix)!;
        byte[] start = KeyOrder.Instance.Compare(prefix, Start) > 0 ? prefix : Start;
        byte[] end = KeyOrder.Instance.Compare(prefixEnd, End) < 0 ? prefixEnd : End;
        return KeyOrder.Instance.Compare(start, end) < 0 ? new Piece(start, end) : null;
    }
}
