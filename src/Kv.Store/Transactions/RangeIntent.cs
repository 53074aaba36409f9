namespace Kv.Store.Transactions;

/// <summary>
/// A transaction's mark on the keys from <paramref name="Start"/> to below the end of <paramref name="Hold"/>, present
/// or absent. It keeps writers out and lets readers pass (Range law).
/// </summary>
internal readonly record struct RangeIntent(byte[] Start, Hold Hold)
{
    /// <summary>Most range intents of a region; further ones wait.</summary>
    public const int CountMax = 256;

    public byte[] End => Hold.End!;

    /// <summary>Whether it has a key of [start, end). An empty end stands for the one key.</summary>
    public bool Overlaps(ReadOnlySpan<byte> start, ReadOnlySpan<byte> end) => start.SequenceCompareTo(End) < 0
        && (end.IsEmpty ? start.SequenceCompareTo(Start) >= 0 : end.SequenceCompareTo(Start) > 0);
}
