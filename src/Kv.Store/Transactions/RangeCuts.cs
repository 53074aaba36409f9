using Kv.Base;
using Kv.Protocol;

namespace Kv.Store.Transactions;

/// <summary>Cuts range intents where their region is split, so that each part holds its share (Range law).</summary>
internal static class RangeCuts
{
    /// <summary>All range intents that begin at a key after the split, for each key where they change.</summary>
    public static SortedDictionary<byte[], List<Hold>> Of(
        IReadOnlyList<RangeIntent> ranges, IReadOnlyList<RegionDescriptor> parts)
    {
        var byStart = new SortedDictionary<byte[], List<Hold>>(KeyOrder.Instance);
        foreach (RangeIntent range in ranges)
        {
            foreach (RegionDescriptor part in parts.Where(part => range.Overlaps(part.Start, part.End)))
            {
                byte[] start = part.Contains(range.Start) ? range.Start : part.Start;
                byte[] end = KeyOrder.Instance.Compare(range.End, part.End) < 0 ? range.End : part.End;
                byStart.TryAdd(start, []);
                byStart[start].Add(range.Hold with { End = end });
            }
        }

        return byStart;
    }
}
