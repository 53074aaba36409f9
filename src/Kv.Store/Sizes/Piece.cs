using Kv.Base;
using Kv.Engine;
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

    /// <summary>Rough bytes of its tables and blob files.</summary>
    public long FileBytesIn(IEngine engine)
    {
        (ulong tables, ulong blobs) = engine.EstimateFileBytes(Start, End);
        return (long)(tables + blobs);
    }

    /// <summary>From its first key to its last, by an iterator that covers it; null = it has no key.</summary>
    public Piece? TrimmedBy(IEngineIterator keys)
    {
        keys.Seek(Start);
        if (!keys.Valid || keys.Key.SequenceCompareTo(End) >= 0)
        {
            return null;
        }

        byte[] first = keys.Key.ToArray();
        keys.SeekForPrev(End);
        if (keys.Key.SequenceEqual(End))
        {
            keys.Prev();
        }

        return new Piece(first, [.. keys.Key, 0]);
    }

    /// <summary>Of a trimmed piece, by the middle between its keys; null = it has only one.</summary>
    public (Piece Low, Piece High)? Halves()
    {
        ReadOnlySpan<byte> last = End.AsSpan(..^1);
        if (last.SequenceCompareTo(Start) <= 0)
        {
            return null;
        }

        byte[] middle = [.. SplitKeyFinder.Between(Start, last)];
        middle = middle.AsSpan().SequenceCompareTo(Start) > 0 ? middle : last.ToArray();
        return (this with { End = middle }, this with { Start = middle });
    }
}
