// Owns a bounded summary of where tables hold deleted rows. When it is full it joins neighbours, so that it gets
// coarser and forgets no bytes. One thread at a time.
namespace Kv.Engine.RocksDb;

/// <summary>The tables have up to so many bytes of deleted rows in [Start, End).</summary>
internal sealed record DeadRange(byte[] Start, byte[] End, long Bytes)
{
    public bool Overlaps(byte[] start, byte[] end) =>
        Start.SequenceCompareTo(end) < 0 && start.SequenceCompareTo(End) < 0;

    public DeadRange Join(DeadRange later) => new(Start, KeyBounds.Greater(End, later.End), Bytes + later.Bytes);
}

internal sealed class DeadRanges
{
    internal const int RangesMax = 4_096;
    private const int KeyBytesMax = 1 << 20;

    private List<DeadRange> _ranges = [];
    private long _keyBytes;

    public void Add(DeadRange range)
    {
        _ranges.Add(range);
        _keyBytes += range.Start.Length + range.End.Length;
        if (_ranges.Count > RangesMax || _keyBytes > KeyBytesMax)
        {
            Keep(ToArray().Chunk(2).Select(static pair => pair.Length == 1 ? pair[0] : pair[0].Join(pair[1])));
        }
    }

    public void RemoveOverlapping(DeadRange[] others) =>
        Keep(_ranges.Where(range => !Array.Exists(others, other => range.Overlaps(other.Start, other.End))));

    /// <summary>Returns the ranges in order, with those that overlap joined.</summary>
    public DeadRange[] ToArray()
    {
        var joined = new List<DeadRange>();
        foreach (DeadRange range in _ranges.OrderBy(static range => range.Start, Base.KeyOrder.Instance))
        {
            if (joined.Count > 0 && joined[^1].Overlaps(range.Start, range.End))
            {
                joined[^1] = joined[^1].Join(range);
            }
            else
            {
                joined.Add(range);
            }
        }

        return [.. joined];
    }

    private void Keep(IEnumerable<DeadRange> ranges)
    {
        _ranges = [.. ranges];
        _keyBytes = _ranges.Sum(static range => range.Start.Length + range.End.Length);
    }
}
