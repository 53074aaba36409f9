using Kv.Base;

namespace Kv.Recovery.Data;

/// <summary>
/// What to scan: keys from <paramref name="Start"/> (inclusive) to <paramref name="End"/> (exclusive; null is to the
/// last key).
/// </summary>
internal sealed record ScanRange(byte[] Start, byte[]? End)
{
    public static readonly ScanRange All = new([], End: null);

    public bool Reverse { get; init; }

    public bool KeysOnly { get; init; }

    /// <summary>Most rows; 0 is no limit.</summary>
    public long Limit { get; init; }

    public bool IsEmpty => End is not null && KeyOrder.Instance.Compare(Start, End) >= 0;

    /// <summary>All keys that begin with <paramref name="prefix"/>; an empty one is all keys.</summary>
    public static ScanRange OfPrefix(byte[] prefix) => new(prefix, KeyOrder.PrefixEnd(prefix));

    /// <summary>The key right behind <paramref name="key"/> in the order of bytes.</summary>
    public static byte[] Successor(ReadOnlySpan<byte> key) => [.. key, 0];

    /// <summary>The range in parts, one per region start inside it.</summary>
    public List<ScanRange> SplitAt(IReadOnlyList<byte[]> regionStarts)
    {
        var parts = new List<ScanRange>();
        if (IsEmpty)
        {
            return parts;
        }

        byte[] start = Start;
        foreach (byte[] cut in regionStarts)
        {
            bool isInside = KeyOrder.Instance.Compare(cut, start) > 0
                && (End is null || KeyOrder.Instance.Compare(cut, End) < 0);
            if (isInside)
            {
                parts.Add(this with { Start = start, End = cut });
                start = cut;
            }
        }

        parts.Add(this with { Start = start });
        return parts;
    }
}
